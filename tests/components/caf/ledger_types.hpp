// The type IDs of the tests' messages.
#pragma once

#include <vector>

#include <caf/all.hpp>

#include "ledger.caf.hpp"

CAF_BEGIN_TYPE_ID_BLOCK(bank, caf::first_custom_type_id)
BANK_LEDGER_ADD_ATOMS(bank)
CAF_ADD_TYPE_ID(bank, (bank::Entry))
CAF_ADD_TYPE_ID(bank, (std::vector<bank::Entry>))
CAF_END_TYPE_ID_BLOCK(bank)

inline const bool has_bank_types = troupe::caf_adapter::register_types<caf::id_block::bank>();
