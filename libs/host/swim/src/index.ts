// The SWIM membership protocol as a pure core: Swim is a member that takes messages and ticks and
// returns messages and events. The host agent runs it on real sockets.

export { Swim } from './swim';
export { swimConfig, type SwimConfig, type SwimPreset } from './config';
export type { SwimEffects, SwimEvent, SwimInput, SwimSend } from './contract';
export { isLive, type Member, type MemberState } from './member';
export type { SwimMessage } from './message';
export type { Reach } from './reach';
export { seededRandom, shuffle, type RandomSource } from './random';
export {
  decodeSwimFrame,
  encodeSwimFrame,
  encryptionReserveBytes,
  frameKinds,
  swimFrameBytes,
  type FrameFault,
  type SwimFrameDecoded,
} from './wire/frame-codec';
