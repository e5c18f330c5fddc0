// Types a block of docs/getting-started, and compares what happens with what the page says.

import { expect } from '@jest/globals';
import { eventually } from '@skein/waiting';
import type { Typed } from './document-shell';
import { exitCodeOf, showsOutput, type Machine, type Typing } from './path-steps';

interface Reader {
  type(machine: Machine, command: string): Promise<Typed>;
}

const fewSecondsMs = 60_000;

export async function typeStep(reader: Reader, step: Typing): Promise<void> {
  for (const machine of step.machines) {
    const typing = (): Promise<void> => typeBlock(reader, machine, step);
    await (step.mayRepeat ? eventually(typing, fewSecondsMs) : typing());
  }
}

async function typeBlock(
  reader: Reader,
  machine: Machine,
  { commands, output }: Typing,
): Promise<void> {
  let printed = '';
  for (const command of commands) {
    const { text } = command;
    const { code, said } = await reader.type(machine, text);
    const wanted = exitCodeOf(command);
    if (code !== wanted)
      throw new Error(`${machine}: ${text} ends with ${code}, not ${wanted}\n${said}`);
    // A reader would stop at a warning that the page does not explain.
    if (!output.includes('warning:')) expect(said).not.toMatch(/^warning:/m);
    printed += `${said}\n`;
  }
  if (output !== '' && !showsOutput(output, printed)) expect(printed).toBe(output);
}
