from pathlib import Path

SECRET_KEY = Path("/run/secrets/password").read_text()
ALLOWED_HOSTS = ["*"]
INSTALLED_APPS = ["notes"]
ROOT_URLCONF = "notes.wsgi"
TIME_ZONE = "Etc/UTC"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "db",
        "NAME": "postgres",
        "USER": "postgres",
        "PASSWORD": SECRET_KEY,
        "CONN_MAX_AGE": None,
    }
}
