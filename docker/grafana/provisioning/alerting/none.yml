# Grafana logs an error if this folder is missing, and the Compose file's mount hides the image's own.
# Prometheus evaluates the alerts (docker/alerts.yml).
apiVersion: 1
groups: []
