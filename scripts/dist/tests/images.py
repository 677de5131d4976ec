"""Builds images without a registry. Their base images are stand-ins, made of this machine's programs."""
import re
from pathlib import Path

from commands import ROOT, run


def stand_in(name, prepare="", command="sh"):
    """Commits an image with BusyBox. A script adds to the directory `base`, where `program` copies a binary with its libraries."""
    run(f"""rm -rf base; mkdir -p base/{{bin,dev,etc,proc,tmp}}; chmod 1777 base/tmp; touch base/dev/null; cp resolv.conf base/etc/
        cp /bin/busybox base/bin/; chroot base /bin/busybox --install -s /bin
        program() {{
            cp -L "$1" base/bin/
            for library in $(ldd "$1" | grep -o '/[^ ]*'); do
                case $library in */ld-*) install -D $library base$library ;; *) install -Dt base/lib $library ;; esac
            done
        }}
        {prepare}
        c=$(buildah from scratch); buildah copy $c base /; buildah config --env PATH=/usr/bin:/bin --cmd '{command}' $c
        buildah commit --rm $c docker.io/library/{name}""")


def build_rondel(binary=ROOT / "bin/rondel", name="docker.io/library/rondel"):
    """Builds the Dockerfile's last stage around a binary."""
    dockerfile = (ROOT / "Dockerfile").read_text()
    Path("Dockerfile").write_text(dockerfile[dockerfile.rindex("\nFROM"):])
    stand_in(re.findall(r"^FROM (\S+)", dockerfile, re.MULTILINE)[-1])
    run(f"""mkdir -p build/out/empty; cp {binary} build/out/; cp --parents /etc/ssl/certs/ca-certificates.crt build/
        buildah build --format docker --pull-never --build-context build=build -t {name} -f Dockerfile build""")
