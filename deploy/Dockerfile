# jwp in a container: docker build -f deploy/Dockerfile -t jwp .
# The same image is the clock, a server or a client: its arguments are those of jwp.
FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
# Packs what would be published, so that the image holds no sources, tests or development packages.
RUN npm ci && mkdir /packages && npm pack --ignore-scripts --pack-destination /packages --workspaces \
  && npm install --global --prefix /app --omit=dev /packages/*.tgz

FROM node:26-bookworm-slim
COPY --from=build /app /usr/local
RUN mkdir /data && chown node:node /data
USER node
# Processes in one container find each other through this folder. It is not shared between containers.
ENV JWP_RUNTIME_DIR=/tmp/jwp
VOLUME /data
EXPOSE 3779 3781
ENTRYPOINT ["jwp"]
CMD ["--help"]
