// Sends from one network namespace to another and checks what arrives.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** Whether `to` receives a datagram on port 9 while the program `say` runs in `from`. */
export async function heard(
  { from, to, at = '0.0.0.0' }: { from: string; to: string; at?: string },
  say: string,
): Promise<boolean> {
  const type = at.includes(':') ? 'udp6' : 'udp4';
  const program = `const s=require('dgram').createSocket({type:'${type}',reuseAddr:true});
    s.on('message',(m)=>{console.log('heard '+m);process.exit()});s.bind(9,'${at}',()=>console.log('ready'));
    setTimeout(()=>process.exit(),4000);`;
  const listener = spawn('nsenter', [
    `--net=/run/netns/${to}`,
    '--',
    process.execPath,
    '-e',
    program,
  ]);
  let text = '';
  listener.stdout.on('data', (chunk: Buffer) => (text += String(chunk)));
  await once(listener.stdout, 'data');
  const left = once(listener, 'exit');
  await run('nsenter', [`--net=/run/netns/${from}`, '--', process.execPath, '-e', say]);
  listener.kill('SIGKILL');
  await left;
  return text.includes('heard');
}

/** A program that sends several datagrams to `to`, from the address `by` if given. */
export function hello(to: string, by?: string): string {
  const type = to.includes(':') ? 'udp6' : 'udp4';
  const bind = by === undefined ? '' : `s.bind(0,'${by}',()=>s.setBroadcast(true));`;
  return `const s=require('dgram').createSocket('${type}');s.on('error',()=>{});${bind}
    let n=0;setInterval(()=>{s.send('hello',9,'${to}',()=>{});if(++n>6)process.exit()},60);`;
}

/** The maximum segment size of a TCP connection from a to b, whose interfaces both have a larger MTU than the network. */
export async function segment(): Promise<number> {
  for (const name of ['a', 'b'])
    await run('ip', ['-n', name, 'link', 'set', 'eth0', 'mtu', '1500']);
  const serve = `require('net').createServer((s)=>s.on('error',()=>{})).listen(9,()=>console.log('ready'));setTimeout(()=>process.exit(),5000);`;
  const server = spawn('nsenter', ['--net=/run/netns/b', '--', process.execPath, '-e', serve]);
  await once(server.stdout, 'data');
  const call = `require('net').connect(9,'10.1.0.6',()=>{
    console.log(require('child_process').execFileSync('ss',['-tinH','dport','=','9']).toString());process.exit()});
    setTimeout(()=>process.exit(),3000);`;
  const { stdout } = await run('nsenter', [
    '--net=/run/netns/a',
    '--',
    process.execPath,
    '-e',
    call,
  ]);
  const left = once(server, 'exit');
  server.kill('SIGKILL');
  await left;
  return Number(/\bmss:(\d+)/.exec(stdout)?.[1] ?? 0);
}
