-- The holdings that ended first are removed first.
CREATE INDEX "Holding_untilRevision_idx" ON "Holding"("untilRevision") WHERE "untilRevision" IS NOT NULL;
