// Commands for the rules of a network.

import { milliseconds, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

function changing(command: SkeinCommand): SkeinCommand {
  return command
    .option('--dry-run', 'show the change without making it')
    .option('--wait <ms>', 'how long to wait for the hosts (default 3000)', milliseconds);
}

export function registerPolicyCommands(program: SkeinCommand): void {
  const policy = program
    .command('policy')
    .description('manage the rules that allow connections in a network');
  const load = () => import('./policy');
  policy
    .command('list <network>')
    .description('list the rules')
    .examples('skein policy list shop')
    .lists(load, 'list');
  const allow = policy
    .command('allow <network>')
    .description('add a rule; rules count in networks with --policy audit or deny')
    .requiredOption(
      '--from <selector>',
      'service=NAME, name=NAME, device=NAME, label:KEY=VALUE, any, host, outside, a prefix or via=forward',
      repeat,
    )
    .requiredOption(
      '--to <selector>',
      'as --from, or domain=NAME or domain=*.NAME for outside servers',
      repeat,
    )
    .option(
      '--port <ports>',
      'such as 5432, 53/udp, 8000-8009 or icmp; can be repeated (default: all)',
      repeat,
    )
    .option('--name <name>', 'the name of the rule; replaces a rule of that name');
  changing(allow)
    .examples(
      'skein policy allow shop --from service=web --to service=db --port 5432',
      'skein policy allow shop --from label:tier=front --to outside --port 443',
      'skein policy allow shop --from web --to domain=api.stripe.com --port 443',
    )
    .runs(load, 'allow');
  changing(policy.command('delete <network> <rules...>'))
    .aliases(['rm', 'remove'])
    .description('delete rules, and end the connections that only they allowed')
    .examples('skein policy delete shop web-to-db-5432')
    .runs(load, 'remove');
  const apply = policy
    .command('apply <network>')
    .description('replace all rules by those of a file, at one revision')
    .requiredOption('-f, --file <path>', 'YAML or JSON; - is standard input', repeat);
  changing(apply).examples('skein policy apply shop -f rules.yaml --dry-run').runs(load, 'apply');
  policy
    .command('suggest <network>')
    .description('print a file for apply: the rules, and new ones for the flows that have passed')
    .option('--denied', 'also allow the flows that were denied')
    .examples('skein policy suggest shop >rules.yaml')
    .runs(() => import('./flows'), 'suggest');
  policy
    .command('export <network>')
    .description('print the rules as a file for apply')
    .examples('skein policy export shop')
    .runs(load, 'exportRules');
  program
    .command('flows <network>')
    .description('list who has talked to whom in a network, with counts and verdicts')
    .option('--denied', 'only flows that were denied, or would be')
    .option('--endpoints', 'list each replica and each outside client by itself')
    .option('-f, --follow', 'keep printing flows that have new connections')
    .examples('skein flows shop', 'skein flows shop --denied --follow')
    .runs(() => import('./flows'), 'flows');
}
