#include "server/command/signed_client.h"
