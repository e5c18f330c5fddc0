// Generated from prisma/migrations by `npm run prisma -- generate`. Do not edit.

export const migrations = [
  {
    "name": "20261122000000_init",
    "sql": "-- CreateTable\nCREATE TABLE \"Holding\" (\n    \"networkId\" TEXT NOT NULL,\n    \"sortable\" TEXT NOT NULL,\n    \"sinceRevision\" INTEGER NOT NULL,\n    \"address\" TEXT NOT NULL,\n    \"network\" TEXT NOT NULL,\n    \"kind\" TEXT NOT NULL,\n    \"endpointId\" TEXT,\n    \"endpointName\" TEXT,\n    \"host\" TEXT,\n    \"request\" TEXT NOT NULL,\n    \"since\" BIGINT NOT NULL,\n    \"until\" BIGINT,\n    \"untilRevision\" INTEGER,\n\n    PRIMARY KEY (\"networkId\", \"sortable\", \"sinceRevision\")\n);\n\n-- CreateTable\nCREATE TABLE \"HistoryEvent\" (\n    \"revision\" INTEGER NOT NULL,\n    \"position\" INTEGER NOT NULL,\n    \"at\" BIGINT NOT NULL,\n    \"type\" TEXT NOT NULL,\n    \"subject\" TEXT NOT NULL,\n    \"body\" TEXT NOT NULL,\n\n    PRIMARY KEY (\"revision\", \"position\")\n);\n\n-- CreateTable\nCREATE TABLE \"Progress\" (\n    \"id\" INTEGER NOT NULL PRIMARY KEY,\n    \"revision\" INTEGER NOT NULL\n);\n\n-- CreateIndex\nCREATE INDEX \"Holding_sortable_sinceRevision_idx\" ON \"Holding\"(\"sortable\", \"sinceRevision\");\n\n-- CreateIndex\nCREATE INDEX \"Holding_endpointId_idx\" ON \"Holding\"(\"endpointId\");\n\n-- CreateIndex\nCREATE INDEX \"HistoryEvent_type_revision_idx\" ON \"HistoryEvent\"(\"type\", \"revision\");\n"
  },
  {
    "name": "20261130000000_holdings_by_address",
    "sql": "-- Endpoints get their names by the addresses that they hold.\nDROP INDEX \"Holding_endpointId_idx\";\n"
  },
  {
    "name": "20261226000000_holdings_by_end",
    "sql": "-- The holdings that ended first are removed first.\nCREATE INDEX \"Holding_untilRevision_idx\" ON \"Holding\"(\"untilRevision\") WHERE \"untilRevision\" IS NOT NULL;\n"
  },
  {
    "name": "20270101071712_runs",
    "sql": "-- CreateTable\nCREATE TABLE \"Run\" (\n    \"sortable\" TEXT NOT NULL,\n    \"networkId\" TEXT NOT NULL,\n    \"host\" TEXT NOT NULL,\n    \"endpointId\" TEXT NOT NULL,\n    \"endpointName\" TEXT,\n    \"address\" TEXT NOT NULL,\n    \"network\" TEXT NOT NULL,\n    \"request\" TEXT NOT NULL,\n    \"revision\" INTEGER NOT NULL,\n    \"since\" BIGINT,\n    \"until\" BIGINT,\n\n    PRIMARY KEY (\"sortable\", \"networkId\", \"host\", \"endpointId\")\n);\n\n-- CreateIndex\nCREATE INDEX \"Run_revision_idx\" ON \"Run\"(\"revision\");\n"
  }
];
