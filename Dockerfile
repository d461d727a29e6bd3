# A Holdfast node on Debian 12: a signed release, started by the launcher. The image contains SoftHSM for trials. To use a
# hardware token, mount its vendor's client software, and name the PKCS#11 module in the configuration (docs/operate/hsm.md). The
# image contains no secrets: mount the configuration, the token's folder and the PIN file. The configuration also sets the ports.
#
#   docker build -t holdfast .        a trial image, built from these sources and signed by a key that nobody keeps
#   docker build --build-arg RELEASE=dist/NAME.tar --build-arg KEYS=dist/release-keys -t holdfast .
#                                     an image of your signed release (docs/operate/upgrade.md)
#
# If your network has a private certificate authority, save its certificate beside this file as extra-ca.pem.
#
# Run core and server in two containers, as two users. They share only the configuration and the folder of the core's socket:
#   "core": {"socket": "/run/holdfast/core", "dataDir": "/var/lib/holdfast/core"}, "dataDir": "/var/lib/holdfast-server"
#
#   docker run -v ./etc:/etc/holdfast:ro -v socket:/run/holdfast -v ./node-1:/var/lib/holdfast --no-healthcheck \
#     holdfast node core --config /etc/holdfast/node.json
#   docker run -v ./etc:/etc/holdfast:ro -v socket:/run/holdfast:ro -v store:/var/lib/holdfast-server --user holdfast-server \
#     holdfast node server --config /etc/holdfast/node.json
#
# Without a command, one container runs both as one user. Then the server can read the token's files:
#
#   docker run -v ./node-1.json:/etc/holdfast/node.json:ro -v ./node-1:/var/lib/holdfast holdfast

# Debian's image of 3 August 2026. Whoever controls the registry can move a tag, but not a digest.
ARG BASE=debian:12-slim@sha256:abd67ffcfa541b485a3dff59865ab629aa048a6c613e639d36e7456b0b229241

# One stage serves both kinds of image, because builders without BuildKit also run the stages that an image does not need.
FROM ${BASE} AS release
# The archive, which has its signature beside it as RELEASE.note, and a file with the public keys that must have signed.
ARG RELEASE=""
ARG KEYS=""
# "yes" makes a trial image of that release, with the development commands that compose.yaml needs.
ARG TRIAL=""
WORKDIR /source
# The pattern lets extra-ca.pem be missing. A checkout on Windows may have CRLF line ends, and no executable bits.
COPY scripts/container/build-in-image package.json package-lock.json .npmrc extra-ca*.pem ./
RUN sed -i 's/\r$//' build-in-image && bash build-in-image tools
COPY . .
RUN bash build-in-image release

FROM ${BASE}
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates libatomic1 softhsm2 opensc attr acl tini lego \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --uid 10001 --user-group --home-dir /var/lib/holdfast --create-home holdfast \
 && useradd --uid 10002 --user-group --home-dir /var/lib/holdfast-server --create-home holdfast-server \
 && useradd --uid 10003 --user-group --home-dir /var/lib/holdfast-acme --create-home holdfast-acme \
 && chmod 0700 /var/lib/holdfast /var/lib/holdfast-server /var/lib/holdfast-acme \
 && install -d -o holdfast -g holdfast -m 0700 /var/lib/holdfast-pin \
 && install -d -o holdfast-acme -g holdfast-acme /var/lib/holdfast-tls \
 && install -d -o holdfast -g holdfast-server -m 2750 /run/holdfast
COPY --from=release /opt/holdfast /opt/holdfast
RUN ln -s /opt/holdfast/release/bin/holdfast /opt/holdfast/release/node_modules/node-linux-*/bin/node /usr/local/bin/
ENV PATH=/usr/local/bin:/usr/bin:/bin \
    NODE_ENV=production \
    SOFTHSM2_CONF=/var/lib/holdfast/softhsm2.conf
ARG RELEASE=""
LABEL org.opencontainers.image.description="Holdfast: ${RELEASE:-a trial image, not for production}"
USER holdfast
# Nobody gets an image whose release the launcher refuses.
RUN ["/opt/holdfast/container-start", "--version"]
VOLUME /var/lib/holdfast
HEALTHCHECK --interval=10s --timeout=5s --start-period=20s CMD ["node", "/opt/holdfast/container-health.mjs", "/etc/holdfast/node.json"]
ENTRYPOINT ["/opt/holdfast/container-start"]
CMD ["node", "start", "--config", "/etc/holdfast/node.json"]
