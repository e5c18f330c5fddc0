// The style of the graph, in the colours of the theme. States differ by shape and line style too, not only by colour.

import type { StylesheetJson } from 'cytoscape';
import { labelSize } from '../../model/placement';
import { themeColor } from '../../components/theme';

export function graphStyle(): StylesheetJson {
  const ink = themeColor('ink');
  return [
    {
      selector: 'node',
      style: {
        'font-family': 'system-ui, sans-serif',
        color: ink,
        'text-outline-width': 0,
        'overlay-opacity': 0,
      },
    },
    {
      selector: 'node.host',
      style: {
        shape: 'round-rectangle',
        width: 'data(width)',
        height: 'data(height)',
        'background-color': themeColor('sunken'),
        'border-width': 1.5,
        'border-color': themeColor('line-strong'),
        label: 'data(label)',
        'font-size': 17,
        'font-weight': 600,
        'text-max-width': 'data(room)',
        'text-wrap': 'ellipsis',
        'text-valign': 'top',
        'text-margin-y': -4,
        'text-background-color': themeColor('surface'),
        'text-background-opacity': 0.85,
        'z-index': 1,
        events: 'no',
      },
    },
    {
      selector: 'node.host.down',
      style: {
        'border-style': 'dashed',
        'border-width': 3,
        'border-color': themeColor('bad'),
        color: themeColor('bad'),
        'background-color': themeColor('bad-soft'),
      },
    },
    {
      selector: 'node.group',
      style: {
        width: 1,
        height: 1,
        'background-opacity': 0,
        label: 'data(label)',
        'font-size': labelSize,
        'min-zoomed-font-size': 5,
        'text-halign': 'right',
        'text-valign': 'center',
        'z-index': 3,
        events: 'no',
      },
    },
    {
      selector: 'node.endpoint',
      style: { width: 14, height: 14, 'background-color': 'data(color)', 'z-index': 3 },
    },
    {
      selector: 'node.endpoint.pointed',
      style: {
        label: 'data(label)',
        'font-size': labelSize,
        'text-margin-y': -6,
        color: themeColor('surface'),
        'text-background-color': ink,
        'text-background-opacity': 1,
        'text-background-padding': '3px',
        'z-index': 4,
      },
    },
    {
      selector: 'node.endpoint.not-live',
      style: {
        shape: 'diamond',
        'background-opacity': 0,
        'border-width': 2.5,
        'border-color': 'data(color)',
      },
    },
    {
      selector: 'node.endpoint.found',
      style: { 'outline-width': 4, 'outline-color': themeColor('warn') },
    },
    {
      selector: 'node.endpoint.chosen',
      style: { width: 16, height: 16, 'border-width': 3, 'border-color': ink },
    },
    {
      selector: 'edge',
      style: {
        'curve-style': 'bezier',
        'control-point-step-size': 26,
        width: 'data(width)',
        label: 'data(label)',
        'font-family': 'system-ui, sans-serif',
        'font-size': 11,
        'min-zoomed-font-size': 7,
        color: ink,
        'text-background-color': themeColor('surface'),
        'text-background-opacity': 0.85,
        'text-background-padding': '2px',
        'text-rotation': 'autorotate',
        'line-color': 'data(color)',
        'line-opacity': 0.65,
        'overlay-opacity': 0,
        'z-index': 0,
        events: 'no',
      },
    },
    { selector: 'edge.many', style: { width: 1, 'line-opacity': 0.25 } },
    { selector: 'edge.small, edge.damaged', style: { 'line-style': 'dashed', width: 3 } },
    {
      selector: 'edge.none, edge.cut',
      style: { 'line-style': 'dotted', 'line-color': themeColor('bad'), width: 3 },
    },
    { selector: 'edge.way', style: { width: 7, 'line-opacity': 1 } },
    { selector: '.faded', style: { opacity: 0.14 } },
  ];
}
