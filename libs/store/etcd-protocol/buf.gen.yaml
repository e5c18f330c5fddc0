# `npm run protocol` writes src/generated with this template.
version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: libs/store/etcd-protocol/src/generated
    opt:
      [outputServices=grpc-js, snakeToCamel=keys, protoJsonFormat=false, forceLong=bigint, env=node]
