import { oneLife } from '../real/one-life.ts';

oneLife('kvm');
