# One image for all services and the CLI: docker build -t colonnade:0.8.0 .
FROM node:26-bookworm-slim AS release
COPY . /checkout
RUN node /checkout/scripts/release.ts --folder /opt/colonnade

FROM debian:bookworm-slim
# Node.js needs libatomic. tls-rotator uses OpenSSH for nodes with host certificates, and OpenSSH needs an account.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libatomic1 openssh-client && rm -rf /var/lib/apt/lists/*
RUN useradd --uid 10001 --no-create-home --no-log-init --shell /usr/sbin/nologin colonnade
# The backup and notify jobs use kubectl in Kubernetes.
COPY --from=registry.k8s.io/kubectl:v1.34.13 /bin/kubectl /usr/local/bin/kubectl
COPY --from=release /usr/local/bin/node /usr/local/bin/node
COPY --from=release /opt/colonnade /opt/colonnade
WORKDIR /opt/colonnade
USER 10001:10001
# A service is `node lib/NAME.cjs`. No service writes to the image, so run it read-only.
CMD ["node", "lib/colonnade.cjs", "--help"]
