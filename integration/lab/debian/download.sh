# Usage: download.sh SUITE DEPENDENCIES PACKAGE...
# Downloads packages into .apt/archives, with an apt state separate from the machine's.
# The exit status is 75 if the mirror is unavailable, and another one if it has no such package.
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
suite=${1:-$release} dependencies=$2
shift 2
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" "Component: main" | head -n 1)
[ -n "$mirror" ] || { echo "apt has no source for $release main" >&2; exit 75; }

apt=$PWD/.apt
mkdir -p "$apt/lists/partial" "$apt/archives/partial"
if [ "$dependencies" = missing ]; then cp /var/lib/dpkg/status "$apt/status"; else : >"$apt/status"; fi
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror $suite main" >"$apt/sources.list"
cat >"$apt/conf" <<END
#clear APT::Update;
#clear DPkg;
Acquire::Retries "3";
Acquire::http::Timeout "20";
Dir::State "$apt";
Dir::State::status "$apt/status";
Dir::Cache "$apt";
Dir::Cache::pkgcache "pkgcache.bin";
Dir::Etc::sourcelist "$apt/sources.list";
Dir::Etc::sourceparts "-";
END
cd "$apt/archives"

# apt itself repeats only requests that got no response.
fetch() {
	apt-get -qq -c "$apt/conf" --print-uris "$@" >/dev/null # needs no network
	apt-get -qq -c "$apt/conf" "$@" || { sleep 5 && apt-get -qq -c "$apt/conf" "$@"; } || exit 75
}
fetch update --error-on=any
if [ -n "$dependencies" ]; then
	fetch install --download-only --no-install-recommends "$@"
fi
fetch download "$@"
