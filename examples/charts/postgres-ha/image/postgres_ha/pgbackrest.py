"""pgBackRest's configuration, and the calls of it."""

import re
import subprocess
import urllib.parse

from . import settings
from .common import RUN, UNTIL_PARENT_ENDS, Failure, secret, write_private

VOLUME = "/archive"
# A group for each form of host name with a region. shoal has the same forms for restic.
REGIONAL_ENDPOINT = (
    r"s3(?:-fips)?(?:\.dualstack)?[.-]([a-z]+(?:-[a-z]+)+-\d+)\.amazonaws\.com(?:\.cn)?|"
    r"s3\.([a-z0-9-]+)\.(?:backblazeb2\.com|wasabisys\.com|scw\.cloud|io\.cloud\.ovh\.net)|"
    r"([a-z0-9]+)\.(?:digitaloceanspaces|your-objectstorage)\.com"
)


def location() -> urllib.parse.SplitResult:
    """Accepts the forms that "shoal backup setup" takes."""
    return urllib.parse.urlsplit("//" + settings.load()["archive"]["url"].removeprefix("s3:").removeprefix("https:").lstrip("/"))


def repository_path(name: str) -> str:
    if settings.load()["archive"]["volume"]:
        return f"{VOLUME}/{name}"
    _, *directories = filter(None, location().path.split("/"))
    return "/".join(["", *directories, name])


def variable(name: str) -> str:
    """Returns "" if the secret with the credentials lacks it."""
    match = re.search(rf"""^\ufeff?\s*(?:export\s+)?{name}\s*=[ \t]*["']?([^"'\s]+)""", secret("archive-credentials"), re.MULTILINE)
    return match[1] if match else ""


def credential(name: str) -> str:
    if value := variable(name):
        return value
    raise Failure(f"the secret in archive.credentialsSecretName needs a line {name}=VALUE")


def region() -> str:
    match = re.fullmatch(REGIONAL_ENDPOINT, location().hostname or "")
    of_endpoint = "".join(match.groups("")) if match else ""
    return settings.load()["archive"]["region"] or variable("AWS_DEFAULT_REGION") or of_endpoint or variable("AWS_REGION") or "us-east-1"


def s3_options() -> dict[str, object]:
    archive = settings.load()["archive"]
    options: dict[str, object] = {
        "repo1-type": "s3",
        "repo1-s3-endpoint": location().netloc,
        "repo1-s3-bucket": location().path.split("/")[1],
        "repo1-s3-uri-style": "path",
        "repo1-s3-region": region(),
        "repo1-s3-key": credential("AWS_ACCESS_KEY_ID"),
        "repo1-s3-key-secret": credential("AWS_SECRET_ACCESS_KEY"),
    }
    if token := variable("AWS_SESSION_TOKEN"):
        options["repo1-s3-token"] = token
    if archive["ca"]:
        write_private(RUN / "archive-ca.pem", archive["ca"])
        options["repo1-storage-ca-file"] = RUN / "archive-ca.pem"
    return options


def repository_options() -> dict[str, object]:
    archive = settings.load()["archive"]
    password = secret("archive-password").strip()
    if len(password.splitlines()) != 1:
        raise Failure("the secret in archive.passwordSecretName must be one line of text")
    options: dict[str, object] = {
        "repo1-path": repository_path(archive["name"]),
        "repo1-cipher-type": "aes-256-cbc",
        "repo1-cipher-pass": password,
    }
    if archive["url"]:
        options.update(s3_options())
    for name, value in archive["options"].items():
        if isinstance(value, bool):  # YAML reads pgBackRest's y and n as such
            value = "y" if value else "n"
        options[name] = value
    return options


def configure() -> None:
    settings.require_archive()
    options: dict[str, object] = {
        "repo1-retention-full-type": "time",
        "repo1-retention-full": settings.load()["archive"]["keepDays"],
        "repo1-bundle": "y",
        "repo1-block": "y",
        "compress-type": "zst",
        "start-fast": "y",
        "archive-mode-check": "n",  # which refuses "always"; see "Limits" in the chart's reference
        "io-timeout": 20,
        "lock-path": RUN,
        "spool-path": RUN,
        "log-level-file": "off",
        "log-level-console": "off",
        "log-level-stderr": "warn",
    }
    options.update(repository_options())
    write_private(RUN / "pgbackrest.conf", "[global]\n" + "".join(f"{name}={value}\n" for name, value in options.items()))


def run(*arguments: str) -> str:
    command = [*UNTIL_PARENT_ENDS, "pgbackrest", *arguments]
    result = subprocess.run(command, capture_output=True, text=True, errors="replace", close_fds=False, check=False)
    if result.returncode != 0:
        raise Failure(f"pgbackrest: {(result.stderr or result.stdout).strip()}")
    return result.stdout
