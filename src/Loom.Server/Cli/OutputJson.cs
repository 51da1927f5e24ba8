using System.Text.Json.Serialization;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Maps;
using Loom.Server.Cli.Revert;
using Loom.Server.Cli.Security;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli;

/// <summary>
/// The generated serializers for the JSON that commands print. A null is omitted, unless its property says otherwise.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Serialization
)]
[JsonSerializable(typeof(AccessChangeOutput))]
[JsonSerializable(typeof(AlarmOutput))]
[JsonSerializable(typeof(AuditOutput))]
[JsonSerializable(typeof(AuthOutput))]
[JsonSerializable(typeof(BackupFileOutput))]
[JsonSerializable(typeof(BackupKeyOutput))]
[JsonSerializable(typeof(BackupOutput))]
[JsonSerializable(typeof(CertificateOutput))]
[JsonSerializable(typeof(ChangeOutput))]
[JsonSerializable(typeof(CompactOutput))]
[JsonSerializable(typeof(ContextOutput))]
[JsonSerializable(typeof(CountOutput))]
[JsonSerializable(typeof(EraseOutput))]
[JsonSerializable(typeof(DeleteOutput))]
[JsonSerializable(typeof(DiffOutput))]
[JsonSerializable(typeof(RevertOutput))]
[JsonSerializable(typeof(DifferenceOutput))]
[JsonSerializable(typeof(DoctorOutput))]
[JsonSerializable(typeof(EventOutput))]
[JsonSerializable(typeof(Explanation))]
[JsonSerializable(typeof(HashOutput))]
[JsonSerializable(typeof(HistoryOutput))]
[JsonSerializable(typeof(Import.ImportOutput))]
[JsonSerializable(typeof(JobBytesOutput))]
[JsonSerializable(typeof(JobChangeOutput))]
[JsonSerializable(typeof(JobListOutput))]
[JsonSerializable(typeof(JobOutput))]
[JsonSerializable(typeof(JobPurgeOutput))]
[JsonSerializable(typeof(JobTriggerOutput))]
[JsonSerializable(typeof(JobStepsOutput))]
[JsonSerializable(typeof(WorkerOutput))]
[JsonSerializable(typeof(QueueOutput))]
[JsonSerializable(typeof(LeaseOutput))]
[JsonSerializable(typeof(LockOutput))]
[JsonSerializable(typeof(MapOutput))]
[JsonSerializable(typeof(MapChangeOutput))]
[JsonSerializable(typeof(IndexOutput))]
[JsonSerializable(typeof(UpdateOutput))]
[JsonSerializable(typeof(RecordOutput))]
[JsonSerializable(typeof(RecordListOutput))]
[JsonSerializable(typeof(RecordCountOutput))]
[JsonSerializable(typeof(ExplanationOutput))]
[JsonSerializable(typeof(RecordImportOutput))]
[JsonSerializable(typeof(ExportStartOutput))]
[JsonSerializable(typeof(ExportEndOutput))]
[JsonSerializable(typeof(TableOutput))]
[JsonSerializable(typeof(TableListOutput))]
[JsonSerializable(typeof(MemberOutput))]
[JsonSerializable(typeof(NameOutput))]
[JsonSerializable(typeof(PairOutput))]
[JsonSerializable(typeof(PutOutput))]
[JsonSerializable(typeof(RangeOutput))]
[JsonSerializable(typeof(RecoverOutput))]
[JsonSerializable(typeof(ReportOutput))]
[JsonSerializable(typeof(RestoreOutput))]
[JsonSerializable(typeof(RevokeOutput))]
[JsonSerializable(typeof(RoleOutput))]
[JsonSerializable(typeof(ScheduleOutput))]
[JsonSerializable(typeof(SettingChangeOutput))]
[JsonSerializable(typeof(SettingOutput))]
[JsonSerializable(typeof(StatusOutput))]
[JsonSerializable(typeof(HeldLockOutput))]
[JsonSerializable(typeof(UserOutput))]
[JsonSerializable(typeof(VerifyOutput))]
[JsonSerializable(typeof(VersionOutput))]
[JsonSerializable(typeof(WhyOutput))]
internal sealed partial class OutputJson : JsonSerializerContext;
