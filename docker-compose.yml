# `docker compose up --build` builds the image and starts a network of four nodes and two shards, with Prometheus and Grafana beside it.
# Node i answers JSON-RPC for its shard s on port 8545 + 100 i + s and metrics on 9100 + i, inside and outside alike.
# Prometheus is on port 9090 with alert rules, Grafana on 3000 with a dashboard for everybody; all ports are open to this machine only.
# Put settings in .env, and other changes, such as ports, in docker-compose.override.yml (docs/guide/compose.md#settings).
# `docker compose down --volumes` forgets the chain.
x-bounded: &bounded
  driver: json-file
  options:
    max-size: 16m
    max-file: "4"

x-shardnet: &shardnet
  image: shardnet:latest
  volumes:
    - network:/opt/shardnet/data
  logging: *bounded

x-node: &node
  <<: *shardnet
  depends_on:
    genesis:
      condition: service_completed_successfully
  volumes:
    - network:/opt/shardnet/data
    - ${CONTRACTS_DIR:-./docker/contracts}:/opt/shardnet/workspace/out:ro
  environment:
    COMPOSE_WORKSPACE: /opt/shardnet/workspace
    PRIVATE_NETWORK:
    # The settings that all nodes can share.
    SHARDNET_ABI:
    SHARDNET_ALLOW_ORIGIN:
    SHARDNET_ALLOWED_HOSTS:
    SHARDNET_ENGINE:
    SHARDNET_EXECUTOR:
    SHARDNET_FAUCET:
    SHARDNET_KEEP:
    SHARDNET_LOG_FILE_BYTES_MAX:
    SHARDNET_LOG_FILES_MAX:
    SHARDNET_LOG_FORMAT:
    SHARDNET_LOG_LEVEL:
    SHARDNET_MEMPOOL_BYTES_MAX:
    SHARDNET_MEMPOOL_TRANSACTIONS_MAX:
    SHARDNET_MEMPOOL_TRANSACTIONS_PER_SENDER_MAX:
    SHARDNET_REPLAY_BLOCKS_MAX:
    SHARDNET_TRUSTED_ROOT:
    SHARDNET_UNLIMITED_CLIENTS:
    SHARDNET_UPGRADE_TO:
  stop_grace_period: 15s
  restart: unless-stopped

services:
  # Creates the network once, and afterwards compares it with the variables. Its command takes the options of `shardnet genesis`.
  # An image from before shardnet.cli.compose would ignore variables, so it may only resume a network.
  # It alone builds the image: recent versions of Compose would build it for all services at the same time, and fail.
  genesis:
    <<: *shardnet
    build:
      context: .
      dockerfile: docker/Dockerfile
    environment:
      SHARDNET_MNEMONIC:
      FUNDED_ACCOUNTS:
      COMMITTEES:
      SHARDS:
      BLOCK_TIME:
      IDLE_BLOCK_TIME:
      CHAIN_ID_BASE:
      PRIVATE_NETWORK:
    entrypoint: ["/bin/sh", "-euc"]
    command:
      - |
        if python -Pc 'import shardnet.cli.compose' 2>/dev/null; then
          exec python -Pm shardnet.cli.compose --nodes 4 --hosts node-0,node-1,node-2,node-3 --listen-host 0.0.0.0
        fi
        echo 'the image is older than this clone: run `docker compose up --build`' >&2
        [ -e .complete ] && [ -z "$${PRIVATE_NETWORK:-}" ]
    healthcheck:
      disable: true

  # Docker passes its configured proxies into containers. The health checks and Grafana must bypass them.
  node-0:
    <<: *node
    command: ["node", "--config", "network/node-0/node.toml"]
    healthcheck:
      test: ["CMD", "python", "-c", "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:9100/health', timeout=3)"]
    ports:
      - "127.0.0.1:8545:8545"
      - "127.0.0.1:8546:8546"
      - "127.0.0.1:9100:9100"

  node-1:
    <<: *node
    command: ["node", "--config", "network/node-1/node.toml"]
    healthcheck:
      test: ["CMD", "python", "-c", "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:9101/health', timeout=3)"]
    ports:
      - "127.0.0.1:8645:8645"
      - "127.0.0.1:8646:8646"
      - "127.0.0.1:9101:9101"

  node-2:
    <<: *node
    command: ["node", "--config", "network/node-2/node.toml"]
    healthcheck:
      test: ["CMD", "python", "-c", "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:9102/health', timeout=3)"]
    ports:
      - "127.0.0.1:8745:8745"
      - "127.0.0.1:8746:8746"
      - "127.0.0.1:9102:9102"

  node-3:
    <<: *node
    command: ["node", "--config", "network/node-3/node.toml"]
    healthcheck:
      test: ["CMD", "python", "-c", "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:9103/health', timeout=3)"]
    ports:
      - "127.0.0.1:8845:8845"
      - "127.0.0.1:8846:8846"
      - "127.0.0.1:9103:9103"

  prometheus:
    logging: *bounded
    image: prom/prometheus:v3.13.5
    depends_on:
      genesis:
        condition: service_completed_successfully
    volumes:
      - ./docker/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./docker/alerts.yml:/etc/prometheus/alerts.yml:ro
    restart: unless-stopped
    ports:
      - "127.0.0.1:9090:9090"

  grafana:
    logging: *bounded
    image: grafana/grafana:12.4.16
    depends_on:
      - prometheus
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      # Without the form, the API would still accept admin:admin.
      GF_AUTH_BASIC_ENABLED: "false"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/shardnet.json
      NO_PROXY: prometheus
      no_proxy: prometheus
    volumes:
      - ./docker/grafana/provisioning:/etc/grafana/provisioning:ro
    ports:
      - "127.0.0.1:3000:3000"

volumes:
  network:
