-- CreateTable
CREATE TABLE "Run" (
    "sortable" TEXT NOT NULL,
    "networkId" TEXT NOT NULL,
    "host" TEXT NOT NULL,
    "endpointId" TEXT NOT NULL,
    "endpointName" TEXT,
    "address" TEXT NOT NULL,
    "network" TEXT NOT NULL,
    "request" TEXT NOT NULL,
    "revision" INTEGER NOT NULL,
    "since" BIGINT,
    "until" BIGINT,

    PRIMARY KEY ("sortable", "networkId", "host", "endpointId")
);

-- CreateIndex
CREATE INDEX "Run_revision_idx" ON "Run"("revision");
