# Grafana logs an error if this folder is missing, and the Compose file's mount hides the image's own.
apiVersion: 1
apps: []
