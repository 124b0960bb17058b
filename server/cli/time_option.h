#include "server/command/time_option.h"
