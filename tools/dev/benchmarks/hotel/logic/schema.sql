-- Each bit of `taken` stands for one of a hotel's 50 rooms.
CREATE TABLE occupancy (hotel int, night int, taken bigint NOT NULL, PRIMARY KEY (hotel, night));

-- `reference` is not unique, so that a request that is executed twice leaves two rows for the soak test to find.
CREATE TABLE bookings (reference text, hotel int, room int, check_in int, check_out int);

-- Books the first room that is free for the whole stay, and returns its number. Returns NULL if there is none.
CREATE FUNCTION book(reference text, id int, check_in int, check_out int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
  taken_rooms bigint;
  room int;
BEGIN
  PERFORM pg_advisory_xact_lock(id);
  SELECT coalesce(bit_or(taken), 0) INTO taken_rooms FROM occupancy
    WHERE hotel = id AND night >= check_in AND night < check_out;
  SELECT min(number) INTO room FROM generate_series(0, 49) number WHERE taken_rooms >> number & 1 = 0;
  IF room IS NULL THEN RETURN NULL; END IF;
  INSERT INTO occupancy SELECT id, day, 1::bigint << room FROM generate_series(check_in, check_out - 1) day
    ON CONFLICT (hotel, night) DO UPDATE SET taken = occupancy.taken | excluded.taken;
  INSERT INTO bookings VALUES (reference, id, room, check_in, check_out);
  RETURN room;
END $$;
