using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>
/// The source-generated serializer for the types that a queue stores as JSON. You may add fields to those types,
/// because readers skip the fields that they do not know.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    IgnoreReadOnlyProperties = true
)]
[JsonSerializable(typeof(JobFailure[]))]
[JsonSerializable(typeof(ExportedJob))]
[JsonSerializable(typeof(JobSchedule))]
[JsonSerializable(typeof(JobWorkerInfo))]
internal sealed partial class JobJson : JsonSerializerContext;
