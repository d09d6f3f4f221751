/* As buffer.pml, with a mistake: the list has room for four packets only. */

#define ROOM 4
#include "buffer.pml"
