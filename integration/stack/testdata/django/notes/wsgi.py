import socket

from django.apps import apps
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path


def index(request):
    runs = apps.get_model("notes.Note").objects.count()
    client = "{REMOTE_ADDR}:{REMOTE_PORT}".format(**request.META)
    return HttpResponse(f"hello from {socket.gethostname()} version {runs} to {client}\n")


urlpatterns = [path("", index)]
application = get_wsgi_application()
