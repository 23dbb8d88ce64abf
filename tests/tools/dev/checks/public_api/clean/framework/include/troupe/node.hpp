#pragma once

// A comment may name wire::frame.
