// Calls to one member of etcd: the port through which this library reaches it. gRPC fills it, and in simulations a model of etcd.

import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import {
  Client,
  credentials as channelCredentials,
  Metadata,
  type ServiceError,
} from '@grpc/grpc-js';

export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (response: Buffer) => Response;
}

export type Headers = Readonly<Record<string, string>>;

export interface StreamListener<Response> {
  readonly received: (response: Response) => void;
  /** The other side has ended the stream, with an error of gRPC if there was one. */
  readonly ended: (error?: unknown) => void;
}

export interface ChannelStream<Request> {
  write(request: Request): void;
  /** Nothing more will be written; answers may still arrive. */
  end(): void;
  /** Nothing more will be heard of the stream. */
  cancel(): void;
}

export interface Channel {
  /** Throws an error with gRPC's `code` and `details`. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    headers: Headers,
    timeoutMs: number,
  ): Promise<Response>;
  stream<Request, Response>(
    method: Method<Request, Response>,
    headers: Headers,
    listener: StreamListener<Response>,
  ): ChannelStream<Request>;
  close(): void;
}

export interface EtcdTls {
  /** PEM. Absent: the certificates that Node trusts. */
  readonly ca?: Buffer | undefined;
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
}

const channelOptions = {
  // Members of a cluster are reached directly, whatever proxy the environment names.
  'grpc.enable_http_proxy': 0,
  'grpc.enable_retries': 0,
  'grpc.max_receive_message_length': -1,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.min_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // etcd closes connections that are pinged more often than every 5 s.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 3_000,
};

/** Returns a function that opens the channel to the member with that address. */
export function grpcChannels(tls: EtcdTls | undefined): (address: string) => Channel {
  return (address) => new GrpcChannel(clientOf(address, tls));
}

function clientOf(address: string, tls: EtcdTls | undefined): Client {
  if (tls === undefined)
    return new Client(address, channelCredentials.createInsecure(), channelOptions);
  const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  const secrets = channelCredentials.createSsl(tls.ca ?? null, tls.key ?? null, tls.cert ?? null, {
    checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
  });
  // gRPC always sends a server name, and Node 26 refuses an IP address as one. The certificate must still name the address.
  const name = isIP(host) === 0 ? {} : { 'grpc.ssl_target_name_override': 'etcd.invalid' };
  return new Client(address, secrets, { ...channelOptions, ...name });
}

class GrpcChannel implements Channel {
  constructor(private readonly client: Client) {}

  call<Request, Response>(
    { path, requestSerialize, responseDeserialize }: Method<Request, Response>,
    request: Request,
    headers: Headers,
    timeoutMs: number,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadataOf(headers),
        { deadline: Date.now() + Math.max(1, timeoutMs) },
        (error, response) => {
          if (error !== null) reject(error);
          else resolve(response as Response);
        },
      );
    });
  }

  stream<Request, Response>(
    { path, requestSerialize, responseDeserialize }: Method<Request, Response>,
    headers: Headers,
    { received, ended }: StreamListener<Response>,
  ): ChannelStream<Request> {
    const stream = this.client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadataOf(headers),
    );
    let isOver = false;
    const end = (error?: ServiceError): void => {
      if (isOver) return;
      isOver = true;
      ended(error);
    };
    stream.on('data', (response: Response) => {
      if (!isOver) received(response);
    });
    stream.on('error', end);
    stream.on('end', () => end());
    return {
      write: (request) => void stream.write(request),
      end: () => void stream.end(),
      cancel: () => {
        isOver = true;
        stream.cancel();
      },
    };
  }

  close(): void {
    this.client.close();
  }
}

function metadataOf(headers: Headers): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}
