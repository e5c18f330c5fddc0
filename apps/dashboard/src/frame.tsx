// The frame around each view: navigation, state of the cluster, and connection to the gateway.

import {
  useDeferredValue,
  useEffect,
  useMemo,
  useRef,
  useState,
  type ComponentType,
  type ReactNode,
} from 'react';
import { useLive } from './gateway/live-context';
import { ConnectionMark, outageOf, OutageNotice } from './components/connection';
import { Mark, MoonIcon, SunIcon } from './components/icons';
import { usePlace } from './components/place';
import { ProblemList } from './components/problem-list';
import { SelectionContext } from './components/selection';
import { useTheme } from './components/theme';

export interface ViewEntry {
  readonly path: string;
  readonly title: string;
  /** What the search finds in this view. */
  readonly searchHint: string;
  readonly Icon: ComponentType;
}

export function Frame(props: {
  readonly views: readonly ViewEntry[];
  readonly view: ViewEntry;
  readonly onLeave: (why?: string) => void;
  readonly children: ReactNode;
}) {
  const { views, view, onLeave } = props;
  const state = useLive();
  const { refusal } = state;
  const { name } = usePlace();
  // The URL names a project in that view, and the chosen network in all others.
  const project = view.path === 'projects' ? name : undefined;
  const { networks } = state.world;
  const network = project ? undefined : networks.values().find((one) => one.name === name);
  const linkTo = (path: string, chosen?: string): string =>
    path === 'projects' || chosen === undefined ? `#/${path}` : `#/${path}/${chosen}`;
  const chooseNetwork = (id = ''): void =>
    window.location.replace(linkTo(view.path, networks.get(id)?.name));
  const [search, setSearch] = useState('');
  // Typing stays quick while a long list is searched.
  const searched = useDeferredValue(search);
  const words = useMemo(() => searched.toLowerCase().match(/\S+/g) ?? [], [searched]);
  const main = useRef<HTMLElement>(null);
  const isFirst = useRef(true);
  useEffect(() => {
    document.title = `${view.title} · Skein`;
    // With the focus here, screen readers start at the beginning of the new view, as after a change of page.
    if (!isFirst.current) main.current?.focus();
    isFirst.current = false;
    main.current?.scrollTo(0, 0);
    setSearch('');
  }, [view, project]);
  useEffect(() => {
    if (refusal !== undefined) onLeave(refusal);
  }, [refusal, onLeave]);

  return (
    <div className={`frame ${outageOf(state) ? 'stale' : ''}`}>
      <header className="top">
        <h1>{view.title}</h1>
        {state.isLoaded && <ClusterFacts />}
        <ConnectionMark />
        <ThemeButton />
        <Account onLeave={onLeave} />
      </header>
      <main className="main" ref={main} tabIndex={-1} aria-label={view.title}>
        <ProblemList />
        <div className={`view ${words.length > 0 ? 'searching' : ''}`}>
          <input
            type="search"
            aria-label="Search"
            placeholder={view.searchHint}
            value={search}
            onChange={({ target }) => setSearch(target.value)}
          />
          <SelectionContext value={{ networkId: network?.id, chooseNetwork, words }}>
            {props.children}
          </SelectionContext>
        </div>
      </main>
      <aside className="rail" aria-label="Skein">
        <div className="brand">
          <Mark /> Skein
        </div>
        <nav aria-label="Views">
          {views.map(({ path, title, Icon }) => (
            <a
              key={path}
              href={linkTo(path, network?.name)}
              aria-current={path === view.path ? 'page' : undefined}
            >
              <Icon /> {title}
            </a>
          ))}
        </nav>
        <div className="foot">
          <a href="/docs">API</a> · <a href="/docs/errors">Errors</a>
        </div>
      </aside>
      <OutageNotice />
    </div>
  );
}

function ClusterFacts() {
  const { world, raft, ownNetworks } = useLive();
  if (ownNetworks !== undefined) {
    return (
      <span className="fact">
        only <b>{ownNetworks.join(', ')}</b>
      </span>
    );
  }
  const up = [...world.hosts.values()].filter(({ state }) => state === 'up').length;
  return (
    <>
      <span className="fact">
        leader <b data-testid="leader">{raft.leaderId ?? '–'}</b>
      </span>
      <span className="fact spare">
        term <b data-testid="term">{raft.term === 0 ? '–' : raft.term}</b>
      </span>
      <span className="fact spare">
        hosts{' '}
        <b>
          {up} of {world.hosts.size}
        </b>
      </span>
    </>
  );
}

function Account({ onLeave }: { readonly onLeave: () => void }) {
  const { tokenName, role } = useLive();
  return (
    <span className="account">
      {tokenName && (
        <span className="soft" data-testid="account">
          <b>{tokenName}</b>, {role}
        </span>
      )}
      <a
        href="#/"
        onClick={(event) => {
          event.preventDefault();
          onLeave();
        }}
      >
        Sign out
      </a>
    </span>
  );
}

function ThemeButton() {
  const { theme, toggle } = useTheme();
  const other = theme === 'dark' ? 'light' : 'dark';
  return (
    <button className="icon-button" onClick={toggle} aria-label={`Switch to the ${other} theme`}>
      {theme === 'dark' ? <SunIcon /> : <MoonIcon />}
    </button>
  );
}
