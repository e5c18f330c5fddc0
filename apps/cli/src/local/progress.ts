// Progress on standard error: a spinner with details on a terminal, otherwise one line for each step.

import { stderr } from '@skein/machine';
import { createColors } from '@skein/cli-output';

export interface Task {
  detail(text: string): void;
  succeed(observed: string): void;
  skip(reason: string): void;
  fail(reason: string): void;
}

export interface Progress {
  begin(title: string): Task;
  note(text: string): void;
}

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

export function createProgress(): Progress {
  const { isTerminal } = stderr;
  const colors = createColors(isTerminal);
  const print = (text: string): void => {
    stderr.replaceLine('');
    stderr.line(text);
  };

  return {
    note: (text) => print(`  ${colors.dim(text)}`),
    begin(title) {
      const started = performance.now();
      let detail = '';
      let frame = 0;
      const draw = () => {
        const line = `${frames[frame++ % frames.length]} ${title}${detail === '' ? '' : `: ${detail}`}`;
        stderr.replaceLine(line.slice(0, (stderr.columns ?? 100) - 1));
      };
      const timer = isTerminal ? setInterval(draw, 80) : null;
      timer?.unref();
      const end = (mark: string, text: string) => {
        if (timer !== null) clearInterval(timer);
        const seconds = ((performance.now() - started) / 1000).toFixed(1);
        print(`${mark} ${colors.bold(title)} ${colors.dim(`${seconds} s`)}\n    ${text}`);
      };
      return {
        detail: (text) => void (detail = text),
        succeed: (observed) => end(colors.green('✔'), observed),
        skip: (reason) => end(colors.yellow('–'), colors.yellow(`skipped: ${reason}`)),
        fail: (reason) => end(colors.red('✘'), colors.red(reason)),
      };
    },
  };
}
