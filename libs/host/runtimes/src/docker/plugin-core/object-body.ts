// The body of the engine's `POST /networks/create`.

export interface NetworkObject {
  readonly Name: string;
  readonly CheckDuplicate: true;
  readonly ConfigOnly?: true;
  readonly Driver: string;
  readonly Internal: boolean;
  /** Since 28. Earlier engines require an IPv4 subnet for each network. */
  readonly EnableIPv4: boolean;
  readonly EnableIPv6: boolean;
  readonly Options: Readonly<Record<string, string>>;
  readonly Labels: Readonly<Record<string, string>>;
  readonly IPAM: {
    readonly Driver: string;
    readonly Options: Readonly<Record<string, string>>;
    readonly Config: readonly {
      readonly Subnet: string;
      readonly Gateway: string;
      readonly IPRange?: string;
    }[];
  };
}
