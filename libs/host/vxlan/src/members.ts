// A member of a network is a host with endpoints in it: the pair of VNI and VTEP from which other hosts accept frames.

/** `100 192.0.2.2`: frames of VNI 100 are accepted from this VTEP. */
export type Member = string;

export function memberOf(vni: number, vtep: string): Member {
  return `${vni} ${vtep}`;
}

export function memberParts(member: Member): { readonly vni: number; readonly vtep: string } {
  const [vni = '', vtep = ''] = member.split(' ');
  return { vni: Number(vni), vtep };
}
