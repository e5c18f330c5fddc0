# The connections between the members, whichever of them leads. Clients need rules of their own.
rules:
  - { name: etcd-peers, from: 'label:part=etcd', to: 'label:part=etcd', ports: [2380] }
  - { name: patroni-to-etcd, from: 'label:part=patroni', to: 'label:part=etcd', ports: [2379] }
  - {
      name: patroni-peers,
      from: 'label:part=patroni',
      to: 'label:part=patroni',
      ports: [5432, 8008],
    }
