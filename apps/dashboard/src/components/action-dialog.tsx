// The dialog of an action: its fields, a preview, the progress and the result. Errors are shown at the fields that they name.

import { SkeinError } from '@skein/contracts';
import { newKey } from '@skein/gateway-client';
import { useEffect, useId, useRef, useState, type FormEvent, type ReactNode } from 'react';
import { errorsByField, type FieldErrors } from '../model/field-errors';
import { StateMark } from './state-mark';

export interface Field {
  /** Path in the request, as in errors. */
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
  readonly initial?: string;
  /** With options, the field is a selection. Otherwise it is a text field, or a checkbox if `isFlag` is set. */
  readonly options?: readonly Option[];
  readonly isFlag?: true;
}

export interface Option {
  readonly value: string;
  readonly text: string;
  readonly isDisabled?: boolean;
}

/** By the name of the field. Empty if not set. A checked box has the value `yes`. */
export type Values = Readonly<Record<string, string>>;

export interface Action {
  readonly title: string;
  /** Text of the button that starts it. */
  readonly verb: string;
  readonly fields?: readonly Field[];
  /** Describes what the action will do with these values. */
  readonly preview: (values: Values) => ReactNode;
  /** Asks the cluster what would change. The action can start only when the answer is shown. */
  readonly dryRun?: (values: Values) => Promise<ReactNode>;
  /** Describes the running action, such as `creating web`. */
  readonly progress: (values: Values) => string;
  /** Resolves with the result to show. If it is undefined, the dialog closes. `key`: the idempotency key. */
  readonly run: (values: Values, key: string) => Promise<ReactNode>;
}

/** For an action whose dialog closes when it has succeeded. */
export const noResult = (): undefined => undefined;

type Phase =
  | { readonly kind: 'asking'; readonly errors: FieldErrors }
  | { readonly kind: 'running' }
  | { readonly kind: 'done'; readonly result: ReactNode };

const noErrors: FieldErrors = new Map();
const staleErrors: FieldErrors = new Map([
  ['', 'Somebody has changed this meanwhile. Read it again.'],
]);
/** A dry run waits for this pause in the typing. */
const typingPauseMs = 300;

/** Returns the outcome of the dry run for these values, or undefined while it is under way. */
function useDryRun({ dryRun, fields = [] }: Action, values: Values) {
  const [outcome, setOutcome] = useState<{
    values: Values;
    shown?: ReactNode;
    errors?: FieldErrors;
  }>();
  const names = fields.map(({ name }) => name).join();
  useEffect(() => {
    if (dryRun === undefined) return undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      const answer = await dryRun(values).then(
        (shown) => ({ shown }),
        (thrown: unknown) => ({ errors: errorsByField(SkeinError.from(thrown), names.split(',')) }),
      );
      if (!isOver) setOutcome({ values, ...answer });
    };
    const timer = window.setTimeout(() => void ask(), typingPauseMs);
    return () => {
      isOver = true;
      window.clearTimeout(timer);
    };
  }, [dryRun, names, values]);
  return outcome?.values === values ? outcome : undefined;
}

export function ActionDialog(props: { readonly action: Action; readonly onClose: () => void }) {
  const { action, onClose } = props;
  const { title, verb, fields = [], preview, progress, run } = action;
  const [values, setValues] = useState<Values>(() =>
    Object.fromEntries(fields.map(({ name, initial = '' }) => [name, initial])),
  );
  const [phase, setPhase] = useState<Phase>({ kind: 'asking', errors: noErrors });
  const dialog = useRef<HTMLDialogElement>(null);
  /** The key stays the same for the same values, so that a retry after an unknown outcome creates nothing twice. */
  const sent = useRef({ values, key: newKey() });
  const id = useId();
  const isRunning = phase.kind === 'running';
  const refusals = phase.kind === 'asking' ? phase.errors : noErrors;
  const tried = useDryRun(action, values);
  const errors = tried?.errors ?? refusals;
  const isBlocked = isRunning || (action.dryRun !== undefined && (!tried || 'errors' in tried));

  useEffect(() => {
    if (dialog.current?.open === false) dialog.current.showModal();
  }, []);
  useEffect(() => {
    const wrong = dialog.current?.querySelector<HTMLElement>('[aria-invalid=true]');
    if (refusals.size > 0) wrong?.focus();
  }, [refusals]);

  const submit = async (event: FormEvent) => {
    event.preventDefault();
    if (isBlocked) return;
    if (sent.current.values !== values) sent.current = { values, key: newKey() };
    setPhase({ kind: 'running' });
    try {
      const result = await run(values, sent.current.key);
      if (result === undefined) dialog.current?.close();
      else setPhase({ kind: 'done', result });
    } catch (thrown) {
      const names = fields.map(({ name }) => name);
      const error = SkeinError.from(thrown);
      const isStale = error.code === 'precondition_failed';
      setPhase({ kind: 'asking', errors: isStale ? staleErrors : errorsByField(error, names) });
      // New values repeat the dry run.
      if (isStale) setValues({ ...values });
    }
  };
  const close = () => dialog.current?.close();

  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby={`${id}title`}>
      <h2 id={`${id}title`}>{title}</h2>
      {phase.kind === 'done' ? (
        <>
          <div role="status">{phase.result}</div>
          <div className="choices">
            <button className="strong" autoFocus onClick={close}>
              Close
            </button>
          </div>
        </>
      ) : (
        <form noValidate onSubmit={(event) => void submit(event)}>
          {fields.map((field) => (
            <FieldInput
              key={field.name}
              field={field}
              value={values[field.name] ?? ''}
              error={errors.get(field.name)}
              onChange={(value) => setValues({ ...values, [field.name]: value })}
            />
          ))}
          <div className="preview">{preview(values)}</div>
          {action.dryRun && (
            <div className="preview" aria-live="polite">
              {tried ? tried.shown : <p className="running">Checking the recent flows…</p>}
            </div>
          )}
          <p role="alert">
            {errors.has('') ? <StateMark tone="bad">{errors.get('')}</StateMark> : null}
          </p>
          <p role="status">
            {isRunning ? <span className="running">{progress(values)}…</span> : null}
          </p>
          <div className="choices">
            <button type="button" className="plain" onClick={close}>
              {isRunning ? 'Close' : 'Cancel'}
            </button>
            <button type="submit" className="strong" aria-disabled={isBlocked}>
              {verb}
            </button>
          </div>
        </form>
      )}
    </dialog>
  );
}

function FieldInput(props: {
  readonly field: Field;
  readonly value: string;
  readonly error: string | undefined;
  readonly onChange: (value: string) => void;
}) {
  const { field, value, error, onChange } = props;
  const { name, label, hint, options, isFlag } = field;
  const id = useId();
  const common = {
    id,
    name,
    'aria-invalid': error !== undefined,
    'aria-describedby': `${id}note`,
  };
  return (
    <div className={isFlag === true ? 'field flag' : 'field'}>
      <label htmlFor={id}>{label}</label>
      {options !== undefined ? (
        <select {...common} value={value} onChange={({ target }) => onChange(target.value)}>
          {options.map(({ value: each, text, isDisabled }) => (
            <option key={each} value={each} disabled={isDisabled}>
              {text}
            </option>
          ))}
        </select>
      ) : isFlag === true ? (
        <input
          {...common}
          type="checkbox"
          checked={value !== ''}
          onChange={({ target }) => onChange(target.checked ? 'yes' : '')}
        />
      ) : (
        <input
          {...common}
          type="text"
          autoComplete="off"
          autoCapitalize="none"
          spellCheck={false}
          value={value}
          onChange={({ target }) => onChange(target.value)}
        />
      )}
      <p id={`${id}note`} className={error === undefined ? 'soft' : 'problem'}>
        {error ?? hint}
      </p>
    </div>
  );
}
