"""The catalog. Add a product with: curl -u admin --data-binary @tea.jpg https://DOMAIN/products/tea"""

import hmac
import os

import flask

from store import UPLOADS, transaction

VERSION = "1"
PAGE = """<!doctype html><title>Shop</title><h1>Shop</h1>
{% for p in products %}<p><img src="/photos/{{ p.id }}" alt="" height="80"> {{ p.name }}
{% else %}<p>There are no products yet.{% endfor %}"""

app = flask.Flask(__name__)


@app.after_request
def add_version(response):
    response.headers["X-Version"] = VERSION
    return response


@app.get("/")
def home():
    with transaction() as db:
        db.execute("select id, name from products order by id desc limit 20")
        return flask.render_template_string(PAGE, products=db.fetchall())


@app.get("/products")
def list_products():
    with transaction() as db:
        db.execute("select id, name, checksum from products order by id")
        return flask.jsonify(db.fetchall())


@app.get("/photos/<int:product>")
def photo(product):
    return flask.send_from_directory(UPLOADS, str(product), mimetype="image/jpeg")


@app.post("/products/<name>")
def add_product(name):
    if not is_admin(flask.request.authorization):
        flask.abort(401)
    content = flask.request.get_data()
    with transaction() as db:
        db.execute("insert into products (name) values (%s) returning id", [name])
        with open(UPLOADS / str(db.fetchone()["id"]), "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file)
    return "added\n"


def is_admin(login):
    if not login or login.username != "admin" or not login.password:
        return False
    return hmac.compare_digest(login.password.encode(), os.environ["ADMIN_PASSWORD"].encode())
