namespace Loom.Store.Model;

/// <summary>Why a request can never work, found from the request alone.</summary>
/// <param name="Code">What is wrong.</param>
/// <param name="Message">Cause and fix; null: as the table of errors has them.</param>
internal readonly record struct RequestError(LoomErrorCode Code, string? Message = null);
