// Projects with the shapes of three well-known Compose files. Busybox stands in for each program,
// and ends at once at its stop signal. Only the network's driver and `skein.hosts` concern Skein.

const on = (hosts: string): object => ({ labels: { 'skein.hosts': hosts } });
const skein = { driver: 'skein', ipam: { driver: 'skein' } };
const healthcheck = { test: ['CMD', 'wget', '-qO-', '127.0.0.1'], interval: '1s' };
const base = { image: 'busybox', init: true, restart: 'always' };

/** Fails unless it reaches the others. Then it takes a moment, and answers with the text. */
function server(text: string, ...needs: string[]): object {
  const visits = needs.map((name) => `wget -qO- ${name} && `).join('');
  const serve = `echo ${text} >/index.html && exec httpd -f -h /`;
  return { ...base, command: ['sh', '-c', `${visits}sleep 0.5 && ${serve}`] };
}

const healthy = { condition: 'service_healthy' };

export const nextcloud = {
  services: {
    db: { ...server('db'), ...on('h3'), volumes: ['db:/var/lib/mysql'], env_file: ['db.env'] },
    redis: server('redis'),
    app: {
      ...server('app'),
      ...on('h2'),
      volumes: ['nextcloud:/var/www/html'],
      env_file: ['db.env'],
      depends_on: ['db', 'redis'],
    },
    cron: { ...server('cron'), volumes: ['nextcloud:/var/www/html'], depends_on: ['db', 'redis'] },
    web: {
      ...server('web'),
      ...on('h1'),
      image: undefined,
      build: './web',
      ports: ['8080:80'],
      depends_on: ['app'],
    },
  },
  volumes: { db: {}, nextcloud: {} },
  networks: { default: skein },
};

export const immich = {
  name: 'immich',
  services: {
    'immich-server': {
      ...server('server'),
      ...on('h1'),
      container_name: 'immich_server',
      volumes: ['${UPLOAD_LOCATION}:/data', '/etc/hostname:/etc/host-name:ro'],
      env_file: ['.env'],
      ports: ['2283:80'],
      depends_on: ['redis', 'database'],
      healthcheck,
    },
    'immich-machine-learning': {
      ...server('learning'),
      ...on('h2'),
      container_name: 'immich_machine_learning',
      volumes: ['model-cache:/cache'],
      env_file: ['.env'],
      healthcheck,
    },
    redis: { ...server('redis'), container_name: 'immich_redis', healthcheck },
    database: {
      ...server('database'),
      ...on('h3'),
      container_name: 'immich_postgres',
      environment: { POSTGRES_PASSWORD: '${DB_PASSWORD}' },
      volumes: ['${DB_DATA_LOCATION}:/var/lib/postgresql/data'],
      shm_size: '128mb',
    },
  },
  volumes: { 'model-cache': {} },
  networks: { default: skein },
};

const both = ['external_network', 'internal_network'];
const ofMastodon = {
  env_file: '.env.production',
  networks: both,
  healthcheck,
  depends_on: {
    db: healthy,
    redis: healthy,
    migrate: { condition: 'service_completed_successfully' },
  },
};

export const mastodon = {
  services: {
    db: {
      ...server('db'),
      ...on('h3'),
      networks: ['internal_network'],
      healthcheck,
      volumes: ['./postgres14:/var/lib/postgresql/data'],
    },
    redis: {
      ...server('redis'),
      ...on('h2'),
      networks: ['internal_network'],
      healthcheck,
      volumes: ['./redis:/data'],
    },
    migrate: {
      image: 'busybox',
      command: 'wget -qO- db',
      ...on('h1'),
      networks: ['internal_network'],
      depends_on: { db: healthy },
    },
    web: { ...server('$$RELEASE', 'db', 'redis'), ...ofMastodon, ...on('h1,h2,h3'), restart: 'no' },
    streaming: { ...server('streaming', 'redis'), ...ofMastodon, env_file: undefined, ...on('h2') },
    // It resolves the name once, as nginx does.
    visitor: {
      ...base,
      ...on('h3'),
      networks: ['external_network'],
      depends_on: ['web'],
      command: [
        'sh',
        '-c',
        `web=$$(ping -c 1 web | sed -n '1s/.*(\\(.*\\)).*/\\1/p')
        while :; do timeout 3 wget -qO- $$web || echo failed; usleep 20000; done`,
      ],
    },
  },
  networks: { external_network: skein, internal_network: { ...skein, internal: true } },
};
