#include "server/command/progress.h"
