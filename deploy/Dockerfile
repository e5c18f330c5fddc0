# One image for every service and the command line; which of them a container is, its first argument says (image/skein-service).
# Built from a clone: `docker build -f deploy/Dockerfile .`. A folder `prepared` in the context, made by tools/program-folder.mjs, is taken
# as it is; nothing is fetched then.
# The release of Node is that of the package (tools/setup/node-pins.json).
ARG NODE_IMAGE=node:26-bookworm

# Nothing of this stage is in the image but the folder /release.
FROM ${NODE_IMAGE} AS build
WORKDIR /source
COPY . .
RUN set -eu; \
    if [ -d prepared ]; then mv prepared /release; exit 0; fi; \
    npm ci --workspaces=false --legacy-peer-deps --no-audit --no-fund; \
    node tools/build.mjs; \
    node tools/program-folder.mjs /release
# The modes of the copied files depend on the umask of the clone.
RUN set -eu; \
    mkdir /release/bin; \
    cp deploy/image/* deploy/welcome/* /release/bin; \
    cp deploy/nats.conf /release/deploy; \
    chmod -R a+rX,go-w /release

FROM ${NODE_IMAGE}-slim
# What an agent programs the kernel with; there already in a base image of one's own.
RUN set -eu; \
    if ! command -v ip >/dev/null || ! command -v nft >/dev/null || ! command -v ping >/dev/null; then \
      apt-get update; \
      apt-get install -y --no-install-recommends iproute2 iputils-ping nftables wireguard-go; \
      rm -rf /var/lib/apt/lists/*; \
    fi; \
    echo 'skein:x:10001:0:skein:/var/lib/skein:/usr/sbin/nologin' >> /etc/passwd; \
    for role in nats consensus ipam registry gateway agent client; do mkdir -p "/hand-out/$role"; done; \
    mkdir -p /authority /keys /var/lib/skein; \
    chown -R 10001:0 /authority /hand-out /keys /var/lib/skein; \
    chmod -R 0770 /authority /hand-out /keys /var/lib/skein; \
    chmod 1777 /tmp
COPY --from=build /release /opt/skein
ENV NODE_ENV=production PATH=/opt/skein/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Group 0, so that an agent, which is root without root's power over files, reads what is given to it.
USER 10001:0
WORKDIR /var/lib/skein
ENTRYPOINT ["skein-service"]
