// CAF 1.x needs an ID for each type in a message. With CAF 0.17, this file is unnecessary.
#pragma once

#include "spelling.caf.hpp"

CAF_BEGIN_TYPE_ID_BLOCK(spelling, caf::first_custom_type_id)
SPELLING_DICTIONARY_ADD_ATOMS(spelling)
CAF_END_TYPE_ID_BLOCK(spelling)

#if TROUPE_CAF_VERSION >= 10000
inline const bool has_spelling_types = (caf::init_global_meta_objects<caf::id_block::spelling>(), true);
#endif
