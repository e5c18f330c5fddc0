// Asks for the token, once for each browser tab.

import { useState, type FormEvent } from 'react';
import { plainValue } from '@skein/basics';
import { Mark } from '../components/icons';

export function SignIn(props: {
  readonly problem: string | undefined;
  readonly onEnter: (token: string) => void;
}) {
  const [token, setToken] = useState('');
  const submit = (event: FormEvent) => {
    event.preventDefault();
    const given = plainValue(token);
    if (given !== '') props.onEnter(given);
  };
  return (
    <main className="sign-in">
      <form className="card" onSubmit={submit}>
        <h1 className="brand">
          <Mark /> Skein
        </h1>
        <p className="soft">
          Enter a token from <code>skein token create NAME --role operator</code>. For a local
          cluster, <code>./skein up</code> prints a link with one. The token is only kept in this
          browser tab.
        </p>
        <label>
          Token
          <input
            type="password"
            autoComplete="off"
            autoFocus
            value={token}
            onChange={({ target }) => setToken(target.value)}
            aria-describedby="token-problem"
          />
        </label>
        <p className="problem" id="token-problem" role="alert">
          {props.problem}
        </p>
        <button className="strong" type="submit">
          Sign in
        </button>
      </form>
    </main>
  );
}
