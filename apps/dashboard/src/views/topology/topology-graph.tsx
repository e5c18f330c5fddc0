// The graph, on a canvas. Its content comes from the properties. Its only own state is the visible area, which the user can move and
// zoom.

import { useEffect, useMemo, useRef, useState } from 'react';
import cytoscape, { type Core, type ElementDefinition } from 'cytoscape';
import type { Reachability } from '../../gateway/live';
import { networkColors } from '../../model/palette';
import { margin, place, tunnelsOf, type Placement } from '../../model/placement';
import type { Rates } from '../../model/traffic';
import type { World } from '../../model/world';
import { themeColor, useThemeCount } from '../../components/theme';
import { elementsOf, mostTunnels, type Look } from './graph-elements';
import { graphStyle } from './graph-style';

/** In pixels. */
const leastHeight = 400;
/** A small graph is not enlarged beyond this. */
const mostFittedZoom = 1.3;
/** Font sizes of host names: smallest, smallest readable on the screen, largest. All but the second are in units of the graph. */
const leastLabel = 17;
const readableLabel = 10.5;
const mostLabel = 36;

export default function TopologyGraph(props: {
  readonly world: World;
  readonly reachability?: Reachability | undefined;
  readonly focus?: string | undefined;
  readonly chosen: readonly string[];
  readonly found?: Look['found'];
  readonly rates?: Rates | undefined;
  readonly onChoose?: (endpointId: string) => void;
}) {
  const { world, reachability, focus, chosen, found, rates, onChoose } = props;
  const container = useRef<HTMLDivElement>(null);
  const graph = useRef<Core | null>(null);
  const former = useRef<Placement | undefined>(undefined);
  const choose = useRef(onChoose);
  choose.current = onChoose;
  const themeCount = useThemeCount();
  /** Whether the user has moved or zoomed the graph. It is then no longer fitted automatically. */
  const isMovedByUser = useRef(false);
  const knownTop = useRef<number | undefined>(undefined);
  const [width, setWidth] = useState(720);

  const placement = useMemo(
    () => (former.current = place(world, { width, height: leastHeight }, former.current)),
    [world, width],
  );
  const hasManyTunnels = useMemo(
    () => !focus && tunnelsOf(world).length > mostTunnels,
    [world, focus],
  );
  const colors = useMemo(() => networkColors(world.networks.values()), [world.networks]);

  useEffect(() => {
    const cy = cytoscape({
      container: container.current,
      autoungrabify: true,
      boxSelectionEnabled: false,
      minZoom: 0.1,
      maxZoom: 3,
    });
    graph.current = cy;
    cy.on('dragpan pinchzoom scrollzoom', () => void (isMovedByUser.current = true));
    cy.on('zoom', () => sizeLabels(cy));
    cy.on('tap', 'node.endpoint', ({ target }) => choose.current?.(target.id() as string));
    cy.on('mouseover', 'node.endpoint', ({ target }) => void target.addClass('pointed'));
    cy.on('mouseout', 'node.endpoint', ({ target }) => void target.removeClass('pointed'));
    const watch = new ResizeObserver(() => {
      cy.resize();
      // Rounded, so that a scroll bar that appears or disappears does not move the hosts.
      setWidth(Math.max(200, 40 * Math.floor(cy.width() / 40)));
      if (!isMovedByUser.current) fit(cy);
    });
    if (container.current !== null) watch.observe(container.current);
    return () => {
      watch.disconnect();
      cy.destroy();
      graph.current = null;
    };
  }, []);

  useEffect(() => {
    const cy = graph.current;
    if (cy === null) return;
    const colorOf = (networkId: string) => themeColor(colors.get(networkId) ?? 'line-strong');
    const look = { colorOf, reachability, focus, chosen, found, rates };
    const hosts = cy.nodes('.host').length;
    show(cy, elementsOf(world, placement, look));
    // Keeps the visible area that the user has chosen, until the number of hosts changes.
    if (cy.nodes('.host').length !== hosts) isMovedByUser.current = false;
    if (!isMovedByUser.current) fit(cy);
    sizeLabels(cy);
  }, [world, placement, colors, reachability, focus, chosen, found, rates, themeCount]);

  useEffect(() => void graph.current?.style(graphStyle()), [themeCount]);

  const zoom = (factor: number) => {
    const cy = graph.current;
    isMovedByUser.current = true;
    cy?.zoom({
      level: cy.zoom() * factor,
      renderedPosition: { x: cy.width() / 2, y: cy.height() / 2 },
    });
  };
  const showAll = () => {
    isMovedByUser.current = false;
    if (graph.current !== null) fit(graph.current);
  };
  /** Cytoscape caches its position in the window, and misses that content above it has grown. */
  const followPosition = () => {
    const top = container.current?.getBoundingClientRect().top;
    if (top !== knownTop.current) graph.current?.resize();
    knownTop.current = top;
  };
  // The wheel and a single finger scroll the page, so Cytoscape must not see them.
  return (
    <div
      className="graph"
      onPointerMove={followPosition}
      onPointerDown={followPosition}
      onWheelCapture={(event) => event.ctrlKey || event.metaKey || event.stopPropagation()}
      onTouchStartCapture={(event) => event.touches.length > 1 || event.stopPropagation()}
    >
      <div className="zoom">
        <button
          className="plain"
          onClick={() => zoom(1.3)}
          aria-label="Zoom in"
          title="Or Ctrl with the wheel"
        >
          +
        </button>
        <button className="plain" onClick={() => zoom(1 / 1.3)} aria-label="Zoom out">
          −
        </button>
        <button className="plain" onClick={showAll}>
          All
        </button>
      </div>
      <div
        className="canvas"
        ref={container}
        style={{ height: placement.height }}
        aria-hidden="true"
      />
      <p className="legend soft">
        {hasManyTunnels && 'Too many tunnels to show: select a network.\n'}● endpoint: point at it
        for its name {'  '}◇ not live {'  '}✕ host down {'  '}┄ broken, or large frames are lost
        {rates && '   labels: traffic in both directions'}
      </p>
    </div>
  );
}

function fit(cy: Core): void {
  cy.fit(undefined, margin);
  if (cy.zoom() > mostFittedZoom) cy.zoom(mostFittedZoom).center();
}

/** Keeps host names readable when the graph is zoomed out, as far as there is space above the boxes. */
function sizeLabels(cy: Core): void {
  const size = Math.round(Math.min(mostLabel, Math.max(leastLabel, readableLabel / cy.zoom())));
  cy.nodes('.host')
    .filter((host) => host.numericStyle('font-size') !== size)
    .style('font-size', size);
}

/** Adds, changes and removes what differs. */
function show(cy: Core, elements: readonly ElementDefinition[]): void {
  cy.batch(() => {
    const wanted = new Set(elements.map(({ data }) => data.id));
    cy.elements()
      .filter((element) => !wanted.has(element.id()))
      .remove();
    for (const element of elements) {
      const known = cy.getElementById(String(element.data.id));
      if (known.empty()) {
        cy.add(element);
        continue;
      }
      known.data(element.data);
      known.classes(`${String(element.classes)}${known.hasClass('pointed') ? ' pointed' : ''}`);
      if (element.position !== undefined) known.position(element.position);
    }
  });
}
