# docker build -f docker/Dockerfile -t shardnet .

FROM python:3.11-slim-bookworm AS build
WORKDIR /src
COPY pyproject.toml setup.py README.md ./
COPY requirements/runtime.in requirements/runtime.lock requirements/build.lock requirements/
COPY docker/build.sh docker/build.sh
COPY primitives primitives
COPY consensus consensus
COPY shard shard
COPY p2p p2p
COPY node node
COPY shardnet shardnet
COPY benchmarks benchmarks
COPY docs/examples docs/examples
RUN docker/build.sh /opt/shardnet build

FROM python:3.11-slim-bookworm
COPY --from=build /opt/shardnet /opt/shardnet
COPY docker/build.sh docker/workspace.sh docker/
RUN docker/build.sh /opt/shardnet runtime
ENV PATH=/opt/shardnet/bin:$PATH PYTHONUNBUFFERED=1
WORKDIR /opt/shardnet/data
USER 10001:10001
EXPOSE 8545 9000 9100
# Docker passes its configured proxies into containers, and urllib would use them even for loopback.
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=6 \
    CMD ["/opt/shardnet/bin/python", "-c", "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:9100/health', timeout=3)"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["/opt/shardnet/bin/shardnet"]
CMD ["--help"]
