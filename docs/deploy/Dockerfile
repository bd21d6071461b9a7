# List node_modules in .dockerignore. If you have MaceKen as a tarball,
# install it from a copy inside the folder, as `maceken new` does.
#
#   docker build -t bank .
#   docker run -d --name bank --init --restart always -v bank:/data \
#     --stop-timeout 20 -p 127.0.0.1:8080:8080 \
#     bank run bank.ts --name bank --data /data/bank --http 0.0.0.0:8080 \
#     --public --awake-memory 256MB
#   docker exec bank node_modules/.bin/maceken status /data/bank
#   docker stop bank && docker rm bank    # before you run a new image
#
# --public lets an app without `authenticate` serve everybody who reaches the
# port, which -p limits to this machine. Remove it before you publish the port
# to others, unless the app is public or a gateway checks its callers.
#
# --stop-timeout is --effect-grace (5 s) and 15 s. `run --spare` shortens a
# crash, and needs twice the memory.
#
# --init lets the node kill itself when native code hangs. With a memory
# limit, set NODE_OPTIONS=--max-old-space-size=MIB to three quarters of what
# is left of it after 200 MiB: threads, buffers and connections need memory
# outside the heap.

FROM node:26-slim
WORKDIR /app
COPY . .
# `maceken compile` makes the first start of each container two to four times
# as fast. Add folders of modules whose names are computed at run time: npx
# maceken compile . node_modules/knex/lib
RUN npm ci --omit=dev && npx maceken compile \
  && mkdir /data && chown node /data
USER node
VOLUME /data
ENTRYPOINT ["node_modules/.bin/maceken"]
