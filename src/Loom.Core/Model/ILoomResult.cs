namespace Loom.Core.Model;

/// <summary>
/// Marks what a call of Loom returns around a value, such as a <see cref="KeyValue"/>. A put refuses these types,
/// because the caller means the value inside, and JSON would store the envelope without a complaint.
/// </summary>
internal interface ILoomResult;
