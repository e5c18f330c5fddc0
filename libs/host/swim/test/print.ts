// Formats messages and events for the scenario tests, one per line, with names instead of
// addresses.

import type { SwimEvent } from '../src/contract';
import type { Member } from '../src/member';
import type { SwimMessage } from '../src/message';

export function printMember(member: Member): string {
  return `${member.name}@${member.incarnation} ${member.state}`;
}

export function printMessage(message: SwimMessage): string {
  switch (message.kind) {
    case 'ping':
      return `ping#${message.seq}`;
    case 'pingReq':
      return `pingReq#${message.seq}(${message.target})`;
    case 'ack':
    case 'nack':
      return `${message.kind}#${message.seq}`;
    case 'alive':
      return `alive(${message.name}@${message.incarnation})`;
    case 'suspect':
    case 'dead':
      return `${message.kind}(${message.name}@${message.incarnation} by ${message.accuser})`;
    case 'pushPull':
      return `${message.phase}(${message.members.map(printMember).join(', ')})`;
  }
}

export function printEvent(event: SwimEvent): string {
  switch (event.kind) {
    case 'memberAlive':
      return `memberAlive ${printMember(event.member)} was ${event.previous}`;
    case 'memberSuspect':
    case 'memberDead':
      return `${event.kind} ${event.member.name}@${event.member.incarnation} by ${event.accuser}`;
    case 'memberLeft':
    case 'memberForgotten':
    case 'memberStreamOnly':
    case 'memberDatagramsPass':
      return `${event.kind} ${event.member.name}@${event.member.incarnation}`;
    case 'memberUpdated':
      return `memberUpdated ${event.member.name}@${event.member.incarnation} ${JSON.stringify(event.member.meta.tags)}`;
    case 'conflict':
      return `conflict ${event.name} held by ${event.holder} wanted by ${event.contender}`;
    case 'refuted':
      return `refuted @${event.incarnation} accused by ${event.accuser}`;
    case 'localHealthChanged':
      return `localHealth ${event.score}`;
  }
}
