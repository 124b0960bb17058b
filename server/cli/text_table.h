#include "server/command/text_table.h"
