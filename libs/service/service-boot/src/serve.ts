// The decorator that makes a method of a controller answer a contract.

import { Ctx, MessagePattern, Payload } from '@nestjs/microservices';
import type { Contract } from '@skein/contracts';
import type { Handler, ServeOptions } from '@skein/messaging';

/** When a process answers: always, as the Raft leader, as the active replica, or for each actor that is active in it. */
export type Role = 'always' | 'leader' | 'active' | 'actor';

export interface HandlerOptions extends Omit<ServeOptions, 'instance'> {
  /** Default: `always`. */
  readonly role?: Role;
}

/** The method gets the validated request and its context, and returns the reply. Other types do not compile. */
export function Serve<C extends Contract>(contract: C, options: HandlerOptions = {}) {
  return <Method extends Handler<C>>(
    controller: object,
    name: string,
    method: TypedPropertyDescriptor<Method>,
  ): void => {
    const extras = { role: 'always', ...options, contract };
    MessagePattern(`${contract.service}.${contract.verb}`, extras)(controller, name, method);
    Payload()(controller, name, 0);
    Ctx()(controller, name, 1);
  };
}
