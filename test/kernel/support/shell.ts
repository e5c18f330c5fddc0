import { execFileSync } from 'node:child_process';

/** Runs a script without the user's .bashrc, and returns its output. Throws if a command fails. */
export const sh = (script: string): string =>
  execFileSync('/bin/bash', ['--norc', '-ec', script], { encoding: 'utf8' }).trim();
