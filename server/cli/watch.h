#include "server/command/watch.h"
