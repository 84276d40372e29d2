-- No table changes. From this version on, lane.priority can have a suffix such as "/3", and
-- delivery.content can be a Zstandard frame. Earlier releases would mishandle both.
SELECT 1;
