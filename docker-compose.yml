# `docker compose build` builds the image. `docker compose up` then starts four nodes with two shards, Prometheus and Grafana.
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
    - ${COMPOSE_CONTRACTS_DIR:-./docker/contracts}:/opt/shardnet/workspace/out:ro
    - ${COMPOSE_COMPILERS_DIR:-./docker/compilers}:/opt/shardnet/workspace/compilers:ro
  environment:
    COMPOSE_WORKSPACE: /opt/shardnet/workspace
    EMULATE_SHARDNET:
    EMULATE_WITH_HELPERS:
    PRIVATE_NETWORK:
    # The settings that all nodes can share, except two that could halt or upgrade a network that they were not meant for.
    SHARDNET_ABI:
    SHARDNET_ALLOW_ORIGIN:
    SHARDNET_ALLOWED_HOSTS:
    SHARDNET_COMPILERS:
    SHARDNET_DELIVERY_NONCES:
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
    SHARDNET_STORAGE:
    SHARDNET_UNLIMITED_CLIENTS:
  # Runs `shardnet`. An image from before `workspace` cannot adapt the host's settings to a container, so the script does it.
  # An image also rejects the variable of a setting that it does not know, even if it is empty.
  entrypoint:
    - /bin/sh
    - -c
    - |
      if ! command -v workspace >/dev/null; then
        unset $$(printenv | grep -Ex 'SHARDNET_[A-Z_]+=' | grep -Ev 'ALLOW_ORIGIN|FAUCET|KEEP' | tr -d =)
        if [ -n "$$SHARDNET_ABI" ] && ! python -c 'import json, os, sys; [*map(os.stat, json.loads(sys.argv[1]))]' "$$SHARDNET_ABI" 2>/dev/null; then
          echo 'warning: SHARDNET_ABI is ignored, because the container lacks its paths: use COMPOSE_CONTRACTS_DIR and --build' >&2
          unset SHARDNET_ABI
        fi
        for path in network/node-*; do
          [ -z "$$SHARDNET_ALLOWED_HOSTS" ] || SHARDNET_ALLOWED_HOSTS="$$SHARDNET_ALLOWED_HOSTS,$${path#network/}"
        done
      fi
      unset $$(printenv | grep -Ex 'SHARDNET_(COMPILERS|DELIVERY_NONCES|STORAGE)=' | tr -d =)
      if [ -n "$$(ls "$$COMPOSE_WORKSPACE/compilers" 2>/dev/null)" ] && ! shardnet node --help | grep -q -e --compiler; then
        echo 'warning: this image cannot verify contracts: run `docker compose up --build`' >&2
      fi
      exec shardnet "$$@"
    - shardnet
  stop_grace_period: 15s
  restart: unless-stopped

services:
  # Creates the network once, and afterwards compares it with the variables. The line `set --` takes the options of `shardnet genesis`.
  # An image from before shardnet.cli.compose runs the rest of the script, which refuses variables that it would ignore.
  # It alone builds the image: recent versions of Compose would build it for all services at the same time, and fail.
  genesis:
    <<: *shardnet
    build:
      context: .
      dockerfile: docker/Dockerfile
    volumes:
      - network:/opt/shardnet/data
      # A folder, because the container would not start again after a mounted file was deleted.
      - ./docker/alloc:/opt/shardnet/alloc:ro
    environment:
      SHARDNET_MNEMONIC:
      FUNDED_ACCOUNTS:
      COMMITTEES:
      GENESIS_ALLOC:
      GENESIS_CAP_BALANCES:
      GENESIS_SHARDS:
      GENESIS_BLOCK_TIME:
      GENESIS_IDLE_BLOCK_TIME:
      GENESIS_EPOCHS_PER_YEAR:
      GENESIS_CHAIN_ID_BASE:
      GENESIS_RULES:
      GENESIS_MESSAGES_PER_BLOCK:
      PRIVATE_NETWORK:
      EMULATE_SHARDNET:
      EMULATE_WITH_HELPERS:
      # Saved in each node's configuration.
      SHARDNET_STORAGE:
      # Only to refuse an image that lacks these settings.
      SHARDNET_COMPILERS:
      SHARDNET_DELIVERY_NONCES:
      # Only to warn of an open faucet.
      SHARDNET_FAUCET:
      # Only to warn that the nodes do not get them.
      SHARDNET_CHECKPOINT_START:
      SHARDNET_TRUSTED_ROOT:
      SHARDNET_UPGRADE_TO:
    entrypoint: ["/bin/sh", "-euc"]
    command:
      - |
        set -- --nodes 4 --shards 2 --hosts node-0,node-1,node-2,node-3 --listen-host 0.0.0.0
        refuse() {
          [ -z "$$(printenv "$$1")" ] || { echo "this image would ignore $$1: add --build, or unset the variable" >&2; exit 1; }
        }
        require() {
          [ -z "$$(printenv "$$1")" ] || shardnet "$${3:-genesis}" --help | grep -q -e "$$2" || refuse "$$1"
        }
        require SHARDNET_STORAGE --storage
        require SHARDNET_COMPILERS --compiler up
        require SHARDNET_DELIVERY_NONCES --delivery-nonces up
        if python -Pc 'import shardnet.cli.compose' 2>/dev/null; then
          [ -e .complete ] || require GENESIS_EPOCHS_PER_YEAR --epochs-per-year
          [ -e .complete ] || require GENESIS_ALLOC --alloc
          [ -e .complete ] || require GENESIS_CAP_BALANCES --cap-balances
          # An image without this option has --rules, but does not read its variable.
          [ -e .complete ] || require GENESIS_RULES --messages-per-block
          [ -e .complete ] || require GENESIS_MESSAGES_PER_BLOCK --messages-per-block
          exec python -Pm shardnet.cli.compose "$$@"
        fi
        echo 'warning: the image is older than this clone: run `docker compose up --build`' >&2
        printenv PRIVATE_NETWORK | grep -Eiqx ' *(false|f|no|n|off|0) *' || refuse PRIVATE_NETWORK
        for path in .complete network/node-*/node network/node-*/shard-*; do
          [ ! -e "$$path" ] || exit 0
        done
        for name in GENESIS_ALLOC GENESIS_SHARDS GENESIS_BLOCK_TIME GENESIS_IDLE_BLOCK_TIME GENESIS_EPOCHS_PER_YEAR GENESIS_CHAIN_ID_BASE \
          GENESIS_RULES GENESIS_MESSAGES_PER_BLOCK GENESIS_CAP_BALANCES; do
          refuse "$$name"
        done
        require SHARDNET_MNEMONIC --mnemonic
        rm -rf network
        printenv FUNDED_ACCOUNTS | shardnet genesis --out network "$$@" \
          $${COMMITTEES:+--committees "$$COMMITTEES"} $${FUNDED_ACCOUNTS:+--funded-accounts /dev/stdin}
        touch .complete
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
