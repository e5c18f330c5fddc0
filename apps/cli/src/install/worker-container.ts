// Creates or replaces the container that runs a worker on a host without a package.

// eslint-disable-next-line skein/one-reader -- an image is no text
import { createReadStream } from 'node:fs';
import { script, type Ssh } from '../ssh/ssh';
import { dataFolder, workerOptions } from '../worker/docker-options';

const startLimitSeconds = '120';

/** A host that the image refuses is left as it was. */
const loadAndCheck = (image: string): string => script`docker load --quiet >/dev/null
  docker run --rm ${workerOptions} -v ${dataFolder} ${image} --check --json >/dev/null ||
    { docker image rm ${image} skein:latest >/dev/null 2>&1; exit 1; }`;

/** The new container exists before the old one is removed, and gets its folder. */
const replace = (image: string): string => script`data=skein old=
  if old=$(docker container inspect -f '{{.Image}}' skein 2>/dev/null); then
    data=$(docker container inspect skein -f ${`{{range .Mounts}}{{if eq .Destination "${dataFolder}"}}{{or .Name .Source}}{{end}}{{end}}`})
    [ -n "$data" ] || { echo 'Another container has the name skein. Rename it.'; exit 1; }
  fi
  docker rm skein-next >/dev/null 2>&1 || true
  docker create --name skein-next --restart always --log-driver local ${workerOptions} -v "$data":${dataFolder} ${image}
  [ -z "$old" ] || { docker stop skein; docker rm skein; }
  docker rename skein-next skein; docker start skein
  [ -z "$old" ] || docker image rm $old || true
  for second in $(seq ${startLimitSeconds}); do ! docker exec skein systemctl daemon-reload || exit 0; sleep 1; done 2>/dev/null
  docker logs --tail 10 skein; exit 1`;

/** Once the image has arrived, the installation runs to its end even without the connection. */
export async function installImage(ssh: Ssh, file: string, version: string): Promise<void> {
  const image = `skein:${version}`;
  await ssh.run(
    `${loadAndCheck(image)}
     set +e; log=$(set -e; exec 2>&1; ${replace(image)})
     [ $? = 0 ] || { echo "$log" >&2; exit 1; }`,
    createReadStream(file),
  );
}
