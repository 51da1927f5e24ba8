using System.Security.Authentication;

namespace Loom.Client.Options;

/// <summary>The server's certificate does not name the host that the client dialled.</summary>
internal sealed class WrongHostException(string? message) : AuthenticationException(message);
