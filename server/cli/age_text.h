#include "server/command/age_text.h"
