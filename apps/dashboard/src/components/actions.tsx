// The actions of a view: available if the role of the token allows them, with one dialog at a time.

import { useState, type ReactNode } from 'react';
import { roles, type Role } from '@skein/contracts';
import { useLive } from '../gateway/live-context';
import { ActionDialog, type Action } from './action-dialog';

export interface Actions {
  readonly mayChange: boolean;
  readonly open: (action: Action) => void;
  /** To be placed once in the view. */
  readonly dialog: ReactNode;
}

/** `required`: the role that the gateway requires for the view's actions. */
export function useActions(required: Role = 'operator'): Actions {
  const [action, setAction] = useState<Action>();
  const { role } = useLive();
  return {
    mayChange: role !== undefined && includes(role, required),
    open: setAction,
    dialog: action && <ActionDialog action={action} onClose={() => setAction(undefined)} />,
  };
}

/** Shows its children if the token may use them, otherwise why it may not. */
export function Permitted(props: {
  readonly required?: Role | undefined;
  readonly children?: ReactNode;
}) {
  const { required = 'operator', children } = props;
  const { role } = useLive();
  if (role === undefined) return null;
  if (includes(role, required)) return children;
  return (
    <span className="soft">
      Read-only: changes require the role {required}, your token has {role}
    </span>
  );
}

/** Each role includes those before it. */
const includes = (role: Role, required: Role): boolean =>
  roles.indexOf(role) >= roles.indexOf(required);
