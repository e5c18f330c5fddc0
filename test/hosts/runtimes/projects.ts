// The containers of a Compose project: which of them are backends, and which have its rules.

import { expect } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { serving, type Case, type Scene } from './scene';

const labelOf = (key: string): string => `com.docker.compose.${key}`;

/** A project in the closed network. Its service `app` may connect to the client. */
class Project {
  /** The container of the service. */
  readonly container: string;
  /** The name of the service for clients outside of the project. */
  readonly service: string;
  /** What Compose gives both a step of `pre_start` and an image that it builds. */
  readonly commonLabels: readonly string[];

  constructor(
    private readonly scene: Scene,
    readonly name: string,
  ) {
    this.container = [name, 'app', 1].join(scene.runtime.composeJoint);
    this.service = `app.${name}`;
    const labels = { project: name, service: 'app', version: '5.3.0' };
    this.commonLabels = Object.entries(labels).map(([key, value]) => `${labelOf(key)}=${value}`);
  }

  get alias(): string {
    return `${this.name}-alias`;
  }

  /** Returns the command of Compose for this project. */
  get compose(): string {
    return `${this.scene.runtime.compose} -p ${this.name} -f ~/${this.name}.yml`;
  }

  /** The service's name in a rule and in its endpoints. */
  get serviceInSkein(): string {
    return this.scene.runtime.user === undefined ? 'app' : this.scene.fullName(this.service);
  }

  async declare(more: object = {}): Promise<void> {
    const { scene, name } = this;
    const { closed } = scene;
    const app = {
      image: scene.runtime.command === 'podman' ? 'localhost/busybox' : 'busybox',
      command: serving('app'),
      labels: { tier: 'back' },
      networks: { [closed]: { aliases: [this.alias] } },
      ...more,
    };
    const file = JSON.stringify({ services: { app }, networks: { [closed]: { external: true } } });
    await scene.shell(`cat >~/${name}.yml <<'END'\n${file}\nEND`);
    const from = `service=${this.serviceInSkein},project=${scene.fullProject(name)}`;
    await scene.onManager(`skein policy allow ${closed} --from ${from} --to name=client-${closed}`);
  }

  async up(): Promise<void> {
    await this.declare();
    await this.scene.shell(`${this.compose} up -d`);
    await this.scene.untilPages(this.service, ['app'], this.scene.closed);
  }

  /** Waits until the container has the project and the rules of the service. */
  async untilMember(container: string): Promise<void> {
    const { scene } = this;
    const { labels } = await scene.reportedEndpoint(container, scene.closed);
    expect(labels).toMatchObject({ [labelOf('project')]: scene.fullProject(this.name) });
    await eventually(async () =>
      expect(await scene.reachesClient(container, scene.closed)).toBe(true),
    );
  }

  /** Call this when the project's other containers have been reported. */
  async expectOnlyBackend(): Promise<void> {
    const { scene } = this;
    const backends = await scene.backends(this.service, scene.closed);
    expect(backends).toEqual({ [scene.fullName(this.container)]: 'live' });
    for (const name of [this.service, this.alias])
      await scene.untilPages(name, ['app'], scene.closed);
  }

  /** Starts a container of `compose run`, and returns its id. */
  async runJob(): Promise<string> {
    await this.scene.shell(`${this.compose} run -d app ${serving('job')}`);
    return this.scene.cli('ps -q -n 1');
  }
}

export const projectCases: readonly Case[] = [
  {
    title: 'a container of Compose has its name, aliases, labels, service and project',
    run: async (scene) => {
      const project = new Project(scene, 'shop');
      await project.up();
      await project.untilMember(project.container);
      await project.expectOnlyBackend();
      await scene.untilPages(project.container, ['app'], scene.closed);
      expect(await scene.endpoints(scene.closed)).toMatchObject([
        {
          name: scene.fullName(project.container),
          aliases: expect.arrayContaining([scene.fullName(project.alias)]),
          service: project.serviceInSkein,
          labels: { tier: 'back' },
        },
      ]);
    },
  },
  {
    title: 'a container of compose run has the rules of its service',
    run: async (scene) => {
      const project = new Project(scene, 'tasks-rules');
      await project.declare();
      await project.untilMember(await project.runJob());
    },
  },
  {
    title: 'a container of compose run is no backend, and has no name of its service',
    run: async (scene) => {
      const project = new Project(scene, 'jobs');
      await project.up();
      await scene.reportedEndpoint(await project.runJob(), scene.closed);
      await project.expectOnlyBackend();
    },
  },
  ...Object.entries({ with: [`${labelOf('hook')}=pre_start`], without: [] }).map(
    ([variant, hookLabels]): Case => ({
      title: `a step of pre_start ${variant} the label hook has its service's rules, and is no backend`,
      run: async (scene) => {
        const project = new Project(scene, `${variant}hook`);
        const step = `step-${variant}`;
        await project.up();
        const labels = [...project.commonLabels, ...hookLabels].map((label) => `--label ${label}`);
        await scene.serve(step, `--network-alias app ${labels.join(' ')}`, scene.closed);
        await project.untilMember(step);
        await project.expectOnlyBackend();
      },
    }),
  ),
  {
    title: "a step of pre_start that Compose runs has its service's rules, and is no backend",
    notFor: {
      podman: 'podman-compose has no pre_start.',
      rootless: 'podman-compose has no pre_start.',
    },
    run: async (scene) => {
      const project = new Project(scene, 'migration');
      await project.declare({ pre_start: [{ command: serving('step') }] });
      scene.begin(`${project.compose} up -d`);
      const step = await eventually(async () => (await scene.cli('ps -q')) || false);
      await project.untilMember(step);
      for (const name of [project.service, project.alias])
        await scene.untilPages(name, ['none'], scene.closed);
    },
  },
  {
    title: "a container that inherits Compose's labels from its image has no project and no rules",
    run: async (scene) => {
      const project = new Project(scene, 'built');
      await project.up();
      const changes = project.commonLabels.map((label) => `-c 'LABEL ${label}'`).join(' ');
      await scene.cli(
        `export ${project.container} | ${scene.runtime.command} import ${changes} - built-app`,
        `run -d --name heir --network ${scene.closed} built-app ${serving('heir')}`,
      );
      const { labels, service } = await scene.reportedEndpoint('heir', scene.closed);
      expect({ project: labels[labelOf('project')], service }).toEqual({});
      await scene.untilPages('heir', ['heir'], scene.closed);
      expect(await scene.reachesClient('heir', scene.closed)).toBe(false);
      await project.expectOnlyBackend();
    },
  },
  {
    title: 'a container of Compose is no backend in a network to which it is connected by hand',
    run: async (scene) => {
      const project = new Project(scene, 'guest');
      await project.up();
      await scene.cli(`network connect ${scene.open} ${project.container}`);
      await scene.untilPages(project.container, ['app']);
      await scene.reportedEndpoint(project.container, scene.closed);
      expect((await scene.endpoints()).map(({ service }) => service)).toEqual([undefined]);
      await scene.untilPages(project.service, ['none']);
      await project.expectOnlyBackend();
    },
  },
];
