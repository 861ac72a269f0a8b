//! Tests of streams groups over sockets, request by request.
