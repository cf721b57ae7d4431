FROM lab/flask:debian
# The lab has no package index: the requirements of examples/shop come from Debian, and pip does nothing.
# The import compiles them, as pip would.
RUN ln -s python3 /bin/python && printf '#!/bin/sh\n' >/bin/pip && chmod +x /bin/pip && \
    python -c 'import flask, gunicorn.app.wsgiapp, gunicorn.glogging, gunicorn.workers.sync, psycopg2.extras'
