FROM lab/postgres:debian
COPY start /
RUN mkdir -p /var/lib/postgresql/data /var/run/postgresql && chown nobody /var/lib/postgresql/data /var/run/postgresql
USER nobody
VOLUME /var/lib/postgresql/data
EXPOSE 5432
STOPSIGNAL SIGINT
CMD ["sh", "-eu", "/start"]
