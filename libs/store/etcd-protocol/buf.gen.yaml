# Writes src/generated. From the root of the repository:
# npx --package ts-proto@2.23.11 --package @bufbuild/buf@1.76.0 buf generate --template libs/store/etcd-protocol/buf.gen.yaml libs/store/etcd-protocol/proto
version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: libs/store/etcd-protocol/src/generated
    opt:
      [outputServices=grpc-js, snakeToCamel=keys, protoJsonFormat=false, forceLong=bigint, env=node]
