import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

const [skein, ofHost, ofDocker] = ['10.1.1.1', '198.51.100.1', '198.51.100.11'];
/** For a container's name, and for an outside name. A container on a bridge gets no names of networks. */
const answers = { member: [skein, ofHost], docker: [skein, ofDocker], bridged: [ofHost, ofHost] };
const nothingLeft = { docker: ofDocker, address: false, socket: false, tables: [] };

describeWherePossible(await lackingNamespaces(), 'the resolver process', () => {
  let observed: Record<string, unknown>;

  beforeAll(async () => {
    observed = await runScenario('names/resolver-scenario', ['names/resolver-process']);
  });

  it('answers each client with its own names, and passes on the others', () => {
    expect(observed['serving']).toEqual(answers);
    expect(observed['last name']).toBe('10.1.79.31');
    expect(observed['over TCP']).toEqual([skein, ofDocker]);
  });

  it('stops answering with a service address at the change to dns, before the address is released', () => {
    expect([observed['vip'], observed['dns']]).toEqual(['10.1.255.254', skein]);
  });

  it('answers bursts of outside names from a slow server, and another client meanwhile after 2.6 s', () => {
    expect(observed['bursts']).toEqual([700, 700, 1]);
  });

  it('passes on unknown names from the host past systemd-resolved, which would send them back', () => {
    expect(observed['through the uplink']).toEqual([skein, '198.51.100.54']);
  });

  it('takes over a socket that has asked Docker before', () => {
    expect(observed['before Skein']).toBe(ofDocker);
    expect(observed['serving']).toMatchObject({ docker: answers.docker });
  });

  it('serves a container whose namespace appears later, and leaves nothing when it disconnects', () => {
    expect(observed['late sandbox']).toEqual({
      waiting: {
        '/run/netns/docker': null,
        '/run/netns/late': expect.stringContaining('not mounted'),
      },
      sockets: '',
    });
  });

  it('fails no query while the agent restarts, and then drops the names that are gone', () => {
    expect(observed['restart']).toEqual([answers]);
    expect(observed['after the restart']).toEqual({ isSame: true, removed: ofHost });
  });

  it('fails no query while another version replaces it', () => {
    expect(observed['upgrade']).toEqual([answers]);
    expect(observed['after the upgrade']).toEqual([skein, []]);
  });

  it('is started again after it was killed', () => {
    expect(observed['killed']).toEqual(answers);
    expect(observed['tables after the kill']).toBe(1);
  });

  it('leaves port 53 of the host to other programs', () => {
    expect(observed['port 53 of the host']).toBe(false);
    expect(observed['mapped port 53']).toBe('198.51.100.53');
  });

  it.each(['beside -p 53:53', 'with a saved ruleset', 'after a flush'])(
    'answers the host and a bridge at its own address, over UDP and TCP, %s',
    (key) => expect(observed[key]).toEqual([skein, skein, ofHost, ofHost]),
  );

  it('gives port 53 of its address back when another process has taken its socket', () => {
    expect(observed['replaced']).toBe('198.51.100.5');
  });

  it('ends when its socket is deleted, and Docker answers again', () => {
    expect(observed['ended']).toEqual(nothingLeft);
  });
});
