# An override file for servers with SELinux (docs/reference/compose-settings.md#selinux). Its paths are relative to the clone's root.
# The option `z` relabels a mount's files for good. So no mount here has a variable, which could name any folder of the user.
services:
  # It runs before the nodes. The mount is never read: it only labels the default folders for contracts, compilers and accounts.
  genesis:
    volumes:
      - ./docker:/mnt/labelled:ro,z

  prometheus:
    volumes:
      - ./docker/prometheus.yml:/etc/prometheus/prometheus.yml:ro,z
      - ./docker/alerts.yml:/etc/prometheus/alerts.yml:ro,z

  grafana:
    volumes:
      - ./docker/grafana/provisioning:/etc/grafana/provisioning:ro,z
