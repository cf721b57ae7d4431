# The image of all services of the chart postgres-ha.
FROM debian:13-slim

RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        patroni python3-etcd python3-psycopg2 postgresql-17 etcd-server haproxy pgbackrest ca-certificates \
    && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/17 /etc/postgresql/17 \
    && useradd --uid 5432 --user-group --home-dir /run/postgresql --no-create-home patroni \
    && install -d -o patroni -g patroni /data

COPY postgres_ha /usr/lib/python3/dist-packages/postgres_ha
COPY pgbackrest-archive-wal /usr/local/bin/
RUN printf '#!/bin/sh\nexec python3 -m postgres_ha "$@"\n' >/usr/local/bin/postgres-ha \
    && python3 -m compileall -q /usr/lib/python3/dist-packages/postgres_ha \
    && chmod -R a+rX /usr/lib/python3/dist-packages/postgres_ha \
    && chmod 755 /usr/local/bin/postgres-ha /usr/local/bin/pgbackrest-archive-wal \
    && postgres-ha check

ENV PATH=/usr/lib/postgresql/17/bin:$PATH LANG=C.UTF-8 PYTHONUNBUFFERED=1 \
    PGUSER=postgres PATRONICTL_CONFIG_FILE=/run/postgresql/patroni.json \
    PGBACKREST_CONFIG=/run/postgresql/pgbackrest.conf PGBACKREST_PG1_PATH=/data/postgres PGBACKREST_PG1_SOCKET_PATH=/run/postgresql
USER 5432:5432
CMD ["postgres-ha", "serve"]
